import { DataPath, type PathPorts } from '@raftwall/replicator/data-path';
import { runDataThread } from '../data-thread/run-data-thread.ts';
import { InjectedFaults } from './injected-faults.ts';

const faults = InjectedFaults.open(process.env['RAFTWALL_FAULTS']!);

runDataThread((ports: PathPorts): Pick<DataPath, 'onMessage' | 'onPeerMessage'> => {
  const path = new DataPath({
    ...ports,
    kernel: faults.kernel(ports.kernel),
    sendToPeer: (to, bytes) => faults.isLost(to, 'send') || ports.sendToPeer!(to, bytes),
  });
  return {
    onMessage: (message) => path.onMessage(message),
    onPeerMessage: (from, bytes) =>
      faults.isLost(from, 'receive') || path.onPeerMessage(from, bytes),
  };
});
