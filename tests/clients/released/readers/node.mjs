// Prints the public signatures of a built package: node node.mjs PACKAGE

import { createRequire } from 'node:module';
import { join } from 'node:path';

const folder = process.argv[2];
const ts = createRequire(join(folder, 'package.json'))('typescript');
const entry = join(folder, 'dist/index.d.ts');
const program = ts.createProgram([entry], { strict: true, target: ts.ScriptTarget.ES2022 });
const checker = program.getTypeChecker();
const printer = ts.createPrinter({ removeComments: true });

const isOurs = (node) =>
  node.getSourceFile().fileName.startsWith(join(folder, 'dist')) &&
  !node.getSourceFile().fileName.includes('/generated/');
const isHidden = (node) =>
  ts.getCombinedModifierFlags(node) & ts.ModifierFlags.NonPublicAccessibilityModifier ||
  (node.name && ts.isPrivateIdentifier(node.name));
const resolve = (symbol) =>
  symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;

function text(node) {
  return printer
    .printNode(ts.EmitHint.Unspecified, node, node.getSourceFile())
    .replace(/\s+/g, ' ')
    .replace(/^(export |declare )*|;$/g, '');
}

const exported = checker.getExportsOfModule(
  checker.getSymbolAtLocation(program.getSourceFile(entry)),
);
// Grows while it is read: a type that a signature names is public, even without an export.
const symbols = new Map(exported.map((symbol) => [resolve(symbol), symbol.name]));

function follow(node) {
  const found = ts.isTypeReferenceNode(node) && checker.getSymbolAtLocation(node.typeName);
  const symbol = found && resolve(found);
  const isType = symbol && !(symbol.flags & ts.SymbolFlags.TypeParameter);
  if (isType && symbol.declarations?.every(isOurs) && !symbols.has(symbol)) {
    symbols.set(symbol, symbol.name);
  }
  ts.forEachChild(node, follow);
}

function print(prefix, node) {
  if (!isOurs(node) || isHidden(node)) return;
  console.log(prefix + text(node));
  follow(node);
}

function printMembers(name, symbol, declaration) {
  const kind = ts.isClassDeclaration(declaration) ? 'class' : 'interface';
  const parameters = declaration.typeParameters?.map(text).join(', ');
  console.log(`${kind} ${name}${parameters ? `<${parameters}>` : ''}`);
  const type = checker.getDeclaredTypeOfSymbol(symbol);
  for (const base of kind === 'class' ? checker.getBaseTypes(type) : []) {
    if (symbols.has(base.symbol) || !base.symbol.declarations.every(isOurs)) {
      console.log(`class ${name} is a ${base.symbol.name}`);
    }
  }
  // The checker also knows the inherited members.
  const members = new Set(declaration.members);
  for (const property of type.getProperties()) {
    for (const member of property.declarations ?? []) members.add(member);
  }
  for (const member of members) print(`${name}: `, member);
}

for (const symbol of exported) console.log(`export ${symbol.name}`);
for (const [symbol, name] of symbols) {
  for (const declaration of symbol.declarations.filter(isOurs)) {
    if (ts.isClassDeclaration(declaration) || ts.isInterfaceDeclaration(declaration)) {
      printMembers(name, symbol, declaration);
    } else if (ts.isTypeAliasDeclaration(declaration) && ts.isUnionTypeNode(declaration.type)) {
      for (const choice of declaration.type.types) print(`type ${name} includes `, choice);
    } else {
      print(ts.isVariableDeclaration(declaration) ? 'const ' : '', declaration);
    }
  }
}
