/** Some lines of a script or of keepalived.conf. */
export interface Span {
  readonly file: string;
  readonly line: number;
  readonly lastLine: number;
}

/** Something that a script does. */
export interface Effect extends Span {
  /**
   * - `call`: it uses conntrackd, directly or through a script or function that does nothing else.
   * - `inner call`: it uses conntrackd inside such a script or function.
   * - `own`: an action of the site.
   * - `unchecked`: it may do anything.
   */
  readonly kind: 'call' | 'inner call' | 'own' | 'unchecked';
  /** For the operator. It has no arguments, because they may be secret. */
  readonly text: string;
}

export function effect(kind: Effect['kind'], at: Span, text: string): Effect {
  return { ...at, kind, text };
}

export function isCall({ kind }: Effect): boolean {
  return kind === 'call' || kind === 'inner call';
}

export function onlyCalls(effects: readonly Effect[]): boolean {
  return effects.length > 0 && effects.every(isCall);
}

/** The effects of a script or function, as its caller has them. If it serves only conntrackd, the line to remove is the caller's. */
export function throughCall(effects: readonly Effect[], at: Span, name: string): readonly Effect[] {
  if (!onlyCalls(effects)) return effects;
  const inner = effects.map((it) => effect('inner call', it, it.text));
  return [effect('call', at, name), ...inner];
}
