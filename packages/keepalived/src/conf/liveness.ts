import { livenessScript } from '../keepalived-config.ts';
import { checksInForce } from './checks.ts';
import { type KeepalivedConf, scriptsReading } from './conf.ts';
import { commandOf, type VrrpScript } from './tracking.ts';

/** The shell command that any release has written, with any path. */
const ownCommand =
  /^(?:true <.+; )?find .+ -newermt -3seconds ! -newermt \+3seconds \| grep -q \.$/;

/** The script that checks the age of the track file, if an instance tracks one. */
export function livenessScriptOf(conf: KeepalivedConf, trackFile: string): VrrpScript | undefined {
  const checks = conf.instances.flatMap((it) => checksInForce(conf, it));
  return scriptsReading(conf, trackFile).find(({ name }) =>
    checks.some((it) => it.kind === 'script' && it.name === name),
  );
}

/** Whether raftwall has written the script, and would write it differently today on this machine. */
export function isOutdatedScript({ command }: VrrpScript, trackFile: string): boolean {
  if (command.length !== 3 || !ownCommand.test(command[2]!)) return false;
  return command.join() !== commandOf(livenessScript(trackFile)[0]!).join();
}

/** Whether each run opens the track file. Another user than root may lack the permission. */
export function opensTrackFile({ command, runsAs }: VrrpScript): boolean {
  return runsAs[0] === 'root' && command[2]?.startsWith('true <') === true;
}
