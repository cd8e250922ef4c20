import { DataPath, type PathPorts } from '@raftwall/replicator/data-path';
import { runDataThread } from './run-data-thread.ts';

runDataThread((ports: PathPorts) => new DataPath(ports));
