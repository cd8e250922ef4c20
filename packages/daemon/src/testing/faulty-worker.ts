import { DataLoop, type DataPorts } from '@raftwall/replicator/data-loop';
import { runDataThread } from '../data-thread/run-data-thread.ts';
import { InjectedFaults } from './injected-faults.ts';

const faults = InjectedFaults.open(process.env['RAFTWALL_FAULTS']!);

runDataThread((ports: DataPorts): Pick<DataLoop, 'onMessage' | 'onPeerMessage'> => {
  const loop = new DataLoop({
    ...ports,
    kernel: faults.kernel(ports.kernel),
    sendToPeer: (to, bytes) => faults.isLost(to, 'send') || ports.sendToPeer!(to, bytes),
  });
  return {
    onMessage: (message) => loop.onMessage(message),
    onPeerMessage: (from, bytes) =>
      faults.isLost(from, 'receive') || loop.onPeerMessage(from, bytes),
  };
});
