import { readdirSync, readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';

/** Levels of types without an exported name that are followed. */
const DEPTH_MAX = 2;

interface Manifest {
  readonly name: string;
  readonly private?: boolean;
  readonly bin?: Record<string, string>;
  readonly exports: Record<string, string | { readonly types: string }>;
}

/**
 * Executables, exported values and exported types of the published packages, read from their declaration files. Below each come its members
 * (`Type.member`), arguments (`function(1)`), results (`function()`) and its fixed string values (`Type=value`).
 * @param wanted names to look for even where they lead through an exported type: a type may have got a name since the release
 */
export function exportNames(tree: string, wanted: readonly string[]): string[] {
  const packages = realpathSync(join(tree, 'packages'));
  const names: string[] = [];
  const entries = new Map<string, string>();
  for (const folder of readdirSync(packages)) {
    const manifest: Manifest = JSON.parse(
      readFileSync(join(packages, folder, 'package.json'), 'utf8'),
    );
    if (manifest.private) continue;
    for (const bin of Object.keys(manifest.bin ?? {})) names.push(`bin ${manifest.name} ${bin}`);
    for (const [path, target] of Object.entries(manifest.exports)) {
      if (path.startsWith('./internal')) continue;
      const specifier = join(manifest.name, path);
      names.push(`module ${specifier}`);
      if (typeof target === 'object') entries.set(specifier, join(packages, folder, target.types));
    }
  }
  return [...names, ...new Declarations(entries, wanted).names()];
}

class Declarations {
  readonly #checker: ts.TypeChecker;
  /** By `MODULE NAME`. */
  readonly #exports = new Map<string, ts.Symbol>();
  readonly #exported: Set<ts.Symbol | undefined>;
  /** Every path that has a wanted name below it. */
  readonly #wantedParents: Set<string>;

  constructor(entries: ReadonlyMap<string, string>, wanted: readonly string[]) {
    const options = {
      module: ts.ModuleKind.NodeNext,
      strict: true,
      types: ['node'],
      lib: ['lib.es2023.d.ts'],
    };
    const program = ts.createProgram([...entries.values()], options);
    const checker = program.getTypeChecker();
    for (const [specifier, file] of entries) {
      const module = checker.getSymbolAtLocation(program.getSourceFile(file)!)!;
      for (const symbol of checker.getExportsOfModule(module)) {
        const isAlias = (symbol.flags & ts.SymbolFlags.Alias) !== 0;
        this.#exports.set(
          `${specifier} ${symbol.name}`,
          isAlias ? checker.getAliasedSymbol(symbol) : symbol,
        );
      }
    }
    this.#checker = checker;
    this.#exported = new Set(this.#exports.values());
    this.#wantedParents = new Set(
      wanted.flatMap((name) =>
        [...name.matchAll(/[.([=]/g)].map(({ index }) => name.slice(0, index)),
      ),
    );
  }

  *names(): Generator<string> {
    for (const [name, symbol] of this.#exports) {
      if (symbol.flags & ts.SymbolFlags.Value) {
        yield `export ${name}`;
        const type = this.#checker.getTypeOfSymbol(symbol);
        yield* type.symbol === symbol
          ? this.#parts(type, `export ${name}`, 0)
          : this.#follow(type, `export ${name}`, 0);
      }
      if (symbol.flags & ts.SymbolFlags.Type) {
        yield `type ${name}`;
        yield* this.#parts(this.#checker.getDeclaredTypeOfSymbol(symbol), `type ${name}`, 0);
      }
    }
  }

  /** An exported type has lines of its own, and a class that is not exported is internal. */
  *#follow(whole: ts.Type, path: string, depth: number): Generator<string> {
    const type = this.#checker.getNonNullableType(this.#checker.getAwaitedType(whole) ?? whole);
    const isNamed = this.#exported.has(type.aliasSymbol) || this.#exported.has(type.symbol);
    const isClass = ((type.symbol?.flags ?? 0) & ts.SymbolFlags.Class) !== 0;
    if (this.#wantedParents.has(path) || !(isNamed || isClass || depth >= DEPTH_MAX)) {
      yield* this.#parts(type, path, depth + 1);
    }
  }

  *#parts(type: ts.Type, path: string, depth: number): Generator<string> {
    const checker = this.#checker;
    if (type.isUnion()) {
      for (const part of type.types) {
        if (part.isStringLiteral()) yield `${path}=${part.value}`;
        else yield* this.#follow(part, path, depth);
      }
      return;
    }
    if (checker.isTupleType(type)) return;
    if (checker.isArrayType(type)) {
      yield* this.#follow(
        checker.getTypeArguments(type as ts.TypeReference)[0]!,
        `${path}[]`,
        depth,
      );
      return;
    }
    for (const member of type.getProperties().filter(isOwnAndPublic)) {
      const [name, value] = [`${path}.${member.name}`, checker.getTypeOfSymbol(member)];
      yield name;
      // A kind or an error code.
      if (value.isStringLiteral()) yield `${name}=${value.value}`;
      yield* this.#follow(value, name, depth);
    }
    for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
      if (!isOwn(signature.declaration)) continue;
      for (const [at, parameter] of signature.parameters.entries()) {
        yield `${path}(${at + 1})`;
        yield* this.#follow(checker.getTypeOfSymbol(parameter), `${path}(${at + 1})`, depth);
      }
      yield* this.#follow(signature.getReturnType(), `${path}()`, depth);
    }
  }
}

/** Members that come from a library or from Node.js are not ours to keep. */
function isOwn(declaration: ts.Declaration | undefined): boolean {
  if (declaration === undefined) return false;
  const isPrivate = (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.Private) !== 0;
  return !isPrivate && !declaration.getSourceFile().fileName.includes('/node_modules/');
}

function isOwnAndPublic({ name, declarations }: ts.Symbol): boolean {
  // Private fields begin with `#`, and the names of symbol keys with `__@`.
  return (
    !/^(#|__@|prototype$)/.test(name) && (declarations === undefined || isOwn(declarations[0]))
  );
}
