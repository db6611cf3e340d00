// Builds the package into dist/: messages from the .proto files, the renewal thread as text,
// JavaScript with its types, and the entry point for ES modules.
//
//   node build.mjs        needs protoc (Debian: protobuf-compiler)

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = dirname(fileURLToPath(import.meta.url));
const GENERATED = join(ROOT, 'src/generated');
const DIST = join(ROOT, 'dist');
const PROTOS = process.env.HOLDFAST_PROTOS ?? join(ROOT, '../../proto');
const ts = createRequire(import.meta.url)('typescript');

const MESSAGE_OPTIONS = [
  'esModuleInterop=true',
  'env=node',
  // Tokens may be beyond 2^53.
  'forceLong=bigint',
  'useDate=false',
  'useOptionals=all',
  'removeEnumPrefix=true',
  'unrecognizedEnum=false',
  'outputJsonMethods=false',
  'outputPartialMethods=false',
  'outputServices=generic-definitions',
  'exportCommonSymbols=false',
  'comments=false',
];

/** Reads the service and what it uses; google.rpc's messages stay private to this package. */
function generateMessages() {
  const plugin = join(ROOT, 'node_modules/.bin/protoc-gen-ts_proto');
  const files = [
    'holdfast/v1/holdfast.proto',
    'holdfast/schedule/v1/schedule.proto',
    'google/rpc/error_details.proto',
  ];
  execFileSync(
    'protoc',
    [
      `--proto_path=${PROTOS}`,
      `--plugin=protoc-gen-ts_proto=${plugin}`,
      `--ts_proto_out=${GENERATED}`,
      `--ts_proto_opt=${MESSAGE_OPTIONS.join(',')}`,
      ...files,
    ],
    { stdio: 'inherit' },
  );
}

/** The thread starts from text, so that a bundler need not know its file. */
function embedThread() {
  const source = readFileSync(join(ROOT, 'src/renewal_thread.ts'), 'utf8');
  const { outputText } = ts.transpileModule(source, {
    compilerOptions: { module: 'commonjs', target: 'es2022', removeComments: true },
  });
  const text = `export const RENEWAL_THREAD = ${JSON.stringify(outputText)};\n`;
  writeFileSync(join(GENERATED, 'renewal_thread_source.ts'), text);
}

function embedVersion() {
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  writeFileSync(join(GENERATED, 'version.ts'), `export const VERSION = '${version}';\n`);
}

function compile() {
  const tsc = join(ROOT, 'node_modules/typescript/bin/tsc');
  execFileSync(process.execPath, [tsc, '--project', join(ROOT, 'tsconfig.json')], {
    stdio: 'inherit',
  });
}

/** The names that programs can import. */
function exportedNames() {
  return Object.keys(createRequire(import.meta.url)(join(DIST, 'index.js'))).sort();
}

/** One implementation, in CommonJS: two copies would mean two classes of each error. */
function writeModuleEntry() {
  const names = exportedNames().join(',\n  ');
  writeFileSync(join(DIST, 'index.mjs'), `export {\n  ${names},\n} from './index.js';\n`);
  writeFileSync(join(DIST, 'index.d.mts'), `export * from './index.js';\n`);
}

function filesBelow(folder) {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    return entry.isDirectory() ? filesBelow(path) : [path];
  });
}

/** All files that `entry` leads to by its imports, with the ending `ending`. */
function reachable(entry, ending) {
  const found = new Set();
  const open = [entry];
  while (open.length > 0) {
    const file = open.pop();
    if (found.has(file)) continue;
    found.add(file);
    for (const [, path] of readFileSync(file, 'utf8').matchAll(
      /(?:from|import|require)\s*\(?\s*["'](\.[^"']+)["']/g,
    )) {
      const target = resolve(dirname(file), path.replace(/\.js$/, '')) + ending;
      if (existsSync(target)) open.push(target);
    }
  }
  return found;
}

/** Removes what no import leads to, such as the types of internal files. */
function prune() {
  const needed = new Set([
    ...reachable(join(DIST, 'index.js'), '.js'),
    ...reachable(join(DIST, 'index.d.ts'), '.d.ts'),
    join(DIST, 'index.mjs'),
    join(DIST, 'index.d.mts'),
  ]);
  const files = filesBelow(DIST);
  for (const file of files) if (!needed.has(file)) rmSync(file);
  console.log(`built ${needed.size} files in ${relative(process.cwd(), DIST) || '.'}`);
}

rmSync(DIST, { recursive: true, force: true });
rmSync(GENERATED, { recursive: true, force: true });
mkdirSync(GENERATED, { recursive: true });
generateMessages();
embedThread();
embedVersion();
compile();
writeModuleEntry();
prune();
