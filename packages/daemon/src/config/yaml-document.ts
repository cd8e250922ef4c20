import {
  type Alias,
  isAlias,
  isMap,
  isScalar,
  Lexer,
  LineCounter,
  type ParsedNode,
  Parser,
  parseDocument,
  type Scalar,
  type YAMLMap,
  type YAMLSeq,
} from 'yaml';
import { ConfigError, fileFault, type KeyPath, type Locate } from './fault.ts';
import { isMapping } from './field.ts';

/** Most values that the aliases of a file may expand to. */
export const ALIAS_VALUES_MAX = 10_000;

/** Reading takes about 1 kB of memory for each value. */
const valuesMax = 100_000;
/** No section has nearly as many keys or levels. */
const keysMax = 100;
const depthMax = 20;

/** The plain values of a YAML text, and the place of each. */
export interface YamlDocument {
  readonly value: unknown;
  readonly locate: Locate;
}

/** @throws {ConfigError} If the text is not YAML, or exceeds a limit. */
export function readYaml(written: string): YamlDocument {
  const text = withPlainSpaces(written);
  checkLimits(text);
  const reader = new YamlReader(text);
  return { value: reader.read(), locate: (path) => reader.locate(path) };
}

/** Text that is copied from a web page has no-break spaces in its indentation and after its keys. */
export function withPlainSpaces(text: string): string {
  return text.replace(/^[ \u00a0-]*(\w+:\u00a0+)?/gm, (it) => it.replaceAll('\u00a0', ' '));
}

/** Comes before the library builds the document. It does that recursively, and a stack overflow in it can abort the process. */
function checkLimits(text: string): void {
  const lines = new LineCounter();
  lines.addNewLine(0);
  const parser = new Parser(lines.addNewLine);
  let values = 0;
  for (const lexeme of new Lexer().lex(text)) {
    const marksValue = lexeme.length === 1 && ',-:?[{'.includes(lexeme);
    if (marksValue) values += 1;
    if (values > valuesMax) throw fileFault('has too many values', `at most ${valuesMax}`);
    // The parser advances only while its output is read.
    Array.from(parser.next(lexeme));
    if (parser.stack.length <= depthMax) continue;
    const { line, col } = lines.linePos(parser.offset);
    const fault = { problem: 'is nested too deeply', allowed: `at most ${depthMax} levels` };
    throw new ConfigError([{ key: '(file)', ...fault, line, column: col }]);
  }
}

class YamlReader {
  readonly #text: string;
  readonly #lines = new LineCounter();
  /** Offset in the text by `pathKey`. */
  readonly #offsets = new Map<string, number>();
  readonly #anchors = new Map<string, { value: unknown; count: number }>();
  /** Values so far with aliases expanded, and how many of them came from aliases. */
  #count = 0;
  #aliased = 0;

  constructor(text: string) {
    this.#text = text;
  }

  read(): unknown {
    // The library's own check for repeated keys takes quadratic time.
    const options = { lineCounter: this.#lines, prettyErrors: false, uniqueKeys: false };
    const { errors, contents } = parseDocument(this.#text, options);
    const [error] = errors;
    if (error === undefined) return this.#value(contents, []);
    if (error.code === 'MULTIPLE_DOCS') {
      throw this.#error(
        error.pos[0],
        'has a second YAML document',
        'one document, without this ---',
      );
    }
    const { line } = this.#lines.linePos(error.pos[0]);
    const hasBareIpv6 = /[^"']\[[\da-f]*:[^\]]*\]:\d/i.test(this.#text.split('\n')[line - 1] ?? '');
    const allowed = hasBareIpv6 ? 'an IPv6 address in quotes, such as "[fd00::1]:7650"' : null;
    throw this.#error(error.pos[0], `is not YAML: ${error.message}`, allowed);
  }

  locate(path: KeyPath): ReturnType<Locate> {
    const offset = this.#offsets.get(pathKey(path));
    if (offset === undefined) return null;
    const { line, col } = this.#lines.linePos(offset);
    return { line, column: col };
  }

  #value(node: ParsedNode | null, path: KeyPath): unknown {
    if (node === null) return null;
    if (isAlias(node)) return this.#alias(node);
    const before = this.#count;
    this.#count += 1;
    const value = isScalar(node) ? scalarValue(node) : this.#collection(node, path);
    if (node.anchor) this.#anchors.set(node.anchor, { value, count: this.#count - before });
    return value;
  }

  #alias(node: Alias.Parsed): unknown {
    const anchor = this.#anchors.get(node.source);
    if (anchor === undefined) {
      throw this.#error(
        node.range[0],
        `is not YAML: *${node.source} has no anchor before it; put a text that begins with * in quotes`,
      );
    }
    this.#count += anchor.count;
    this.#aliased += anchor.count;
    if (this.#aliased <= ALIAS_VALUES_MAX) return anchor.value;
    const allowed = `aliases that expand to at most ${ALIAS_VALUES_MAX} values`;
    throw this.#error(node.range[0], 'has too many aliases', allowed);
  }

  #collection(node: YAMLMap.Parsed | YAMLSeq.Parsed, path: KeyPath): unknown {
    if (isMap(node)) return this.#mapping(node, path);
    return node.items.map((item, index) => {
      // The items of !!pairs and !!omap are no nodes.
      if (item.range === undefined) throw this.#error(node.range[0], 'has an unsupported tag');
      this.#offsets.set(pathKey([...path, index]), item.range[0]);
      return this.#value(item, [...path, index]);
    });
  }

  #mapping({ items, range }: YAMLMap.Parsed, path: KeyPath): unknown {
    if (items.length > keysMax) {
      throw this.#error(range[0], 'has too many keys in one mapping', `at most ${keysMax}`);
    }
    const entries = items.map(({ key, value }): [string, unknown] => {
      const name = isScalar(key) ? key.source : this.#text.slice(key.range[0], key.range[1]);
      const at = [...path, name];
      if (this.#offsets.has(pathKey(at))) {
        throw this.#error(key.range[0], `has the key ${name} twice`, 'unique keys');
      }
      this.#offsets.set(pathKey(at), key.range[0]);
      return [name, this.#value(value, at)];
    });
    // `<<: *anchor` gives the keys that the mapping lacks.
    const { '<<': merged, ...own } = Object.fromEntries(entries);
    return isMapping(merged) ? { ...merged, ...own } : Object.fromEntries(entries);
  }

  #error(offset: number, problem: string, allowed: string | null = null): ConfigError {
    const { line, col } = this.#lines.linePos(offset);
    return new ConfigError([{ key: '(file)', problem, allowed, line, column: col }]);
  }
}

/** A number or boolean stays text where converting it would change its spelling: the ids 01 and 1.10 are not 1 and 1.1. */
function scalarValue({ value, source }: Scalar.Parsed): unknown {
  return value === null || String(value) === source ? value : source;
}

function pathKey(path: KeyPath): string {
  return JSON.stringify(path).toLowerCase();
}
