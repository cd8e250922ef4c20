// Tables that no confirmed ruleset has, as they were before a change removed or replaced them.
import { runTool } from '../runtime/tool-output.ts';

export interface SavedTable {
  /** `FAMILY NAME` */
  readonly table: string;
  /** nft cannot load all rules of iptables-nft, so such a table is saved by its own tool. */
  readonly tool: 'nft' | 'iptables' | 'ip6tables';
  readonly text: string;
}

/** @throws {Error} If it cannot be listed. */
export async function saveTable(table: string): Promise<SavedTable> {
  const [family = '', name = ''] = table.split(' ');
  if (/^ip6? (filter|nat|mangle|raw|security)$/.test(table)) {
    const tool = family === 'ip' ? 'iptables' : 'ip6tables';
    const { text } = await runTool(`${tool}-nft-save`, ['-t', name]);
    const isWhole = !text.includes(`# Table \`${name}'`);
    if (isWhole && text.includes('\n-A ')) return { table, tool, text };
  }
  const { text, error } = await runTool('nft', ['list', 'table', family, name]);
  if (error !== null) throw new Error(`the table ${table} cannot be saved: ${error}`);
  return { table, tool: 'nft', text };
}

/** Replaces a table of iptables-nft. @throws {Error} If the tool fails. */
export async function restoreIptables(
  { tool, text }: SavedTable,
  ...options: readonly string[]
): Promise<void> {
  const { error } = await runTool(`${tool}-nft-restore`, options, { input: text });
  if (error !== null) throw new Error(error);
}
