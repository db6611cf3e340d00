// Builds the package into dist/: messages from the .proto files, the programs of the renewal thread
// and of child processes as text, the library as one file, its types and its entry points.
// dist/modules/ has a file for each source. It is for tests of the internals, and is not packed.
//
//   node build.mjs        needs only the packages that `npm ci` installs

import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdtempSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = dirname(fileURLToPath(import.meta.url));
const GENERATED = join(ROOT, 'src/generated');
const DIST = join(ROOT, 'dist');
const MODULES = join(DIST, 'modules');
const PROTOS = process.env.HOLDFAST_PROTOS ?? join(ROOT, '../../proto');
const load = createRequire(import.meta.url);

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
  const files = [
    'holdfast/v1/holdfast.proto',
    'holdfast/manage/v1/manage.proto',
    'holdfast/push/v1/push.proto',
    'holdfast/schedule/v1/schedule.proto',
    'google/rpc/error_details.proto',
  ];
  const plugin = {
    local: [process.execPath, join(ROOT, 'node_modules/ts-proto/protoc-gen-ts_proto')],
    out: GENERATED,
    opt: MESSAGE_OPTIONS,
    strategy: 'all',
  };
  const template = JSON.stringify({ version: 'v2', plugins: [plugin] });
  const paths = files.flatMap((file) => ['--path', file]);
  const buf = join(ROOT, 'node_modules/@bufbuild/buf/bin/buf');
  // buf needs a cache folder, and the home folder may be read-only.
  const cache = mkdtempSync(join(tmpdir(), 'holdfast-buf-'));
  try {
    execFileSync(
      process.execPath,
      [buf, 'generate', '--template', template, '--include-imports', '--include-wkt', ...paths],
      {
        cwd: PROTOS,
        env: { ...process.env, BUF_CACHE_DIR: cache },
        stdio: 'inherit',
      },
    );
  } finally {
    rmSync(cache, { recursive: true, force: true });
  }
}

function bundle(entry, options = {}) {
  const { outputFiles } = load('esbuild').buildSync({
    absWorkingDir: ROOT,
    entryPoints: [entry],
    bundle: true,
    platform: 'node',
    target: 'node18',
    write: false,
    ...options,
  });
  return outputFiles[0].text;
}

/** A thread or a child process starts from text, so that a bundler need not know its file. */
function embed(folder, name) {
  const source = JSON.stringify(bundle(`src/${folder}/${name}.ts`));
  const text = `export const ${name.toUpperCase()}: string = ${source};\n`;
  writeFileSync(join(GENERATED, `${name}_source.ts`), text);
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

/** One file loads much faster than many. Returns the names that programs can import. */
function writeLibrary() {
  const text = bundle('src/index.ts', { packages: 'external' });
  // esbuild renames some classes, and logs show their names. Its `keepNames` slows every closure.
  const renames = Array.from(
    text.matchAll(/^var (([A-Za-z]+)\d*) = class (_?)/gm),
    ([, variable, name, mark]) =>
      mark || variable !== name
        ? `Object.defineProperty(${variable}, 'name', { value: '${name}' });\n`
        : '',
  );
  writeFileSync(join(DIST, 'library.js'), text + renames.join(''));
  return Object.keys(load(join(DIST, 'library.js'))).sort();
}

/** It is a small file, because Node scans it for its exports when an ES module imports it. */
function writeCommonEntry(names) {
  const entry = `'use strict';
Object.defineProperty(exports, '__esModule', { value: true });
const library = require('./library.js');
${names.map((name) => `exports.${name} = library.${name};\n`).join('')}`;
  writeFileSync(join(DIST, 'index.js'), entry);
}

// In an ES module from esbuild, CommonJS code finds Node's own modules only through
// a global `require`. These two modules lend it one while the package loads.
const LEND_REQUIRE = `import { createRequire } from 'node:module';
import { resolve } from 'node:path';
export const lent = !('require' in globalThis);
if (lent) globalThis.require = createRequire(resolve(process.argv[1] || 'program'));
`;
const RETURN_REQUIRE = `import { lent } from './lend_require.mjs';
if (lent) delete globalThis.require;
`;

/** One implementation, in CommonJS: two copies would mean two classes of each error. */
function writeModuleEntry(names) {
  const entry = `import './lend_require.mjs';
export {\n  ${names.join(',\n  ')},\n} from './index.js';
import './return_require.mjs';
`;
  writeFileSync(join(DIST, 'index.mjs'), entry);
  writeFileSync(join(DIST, 'lend_require.mjs'), LEND_REQUIRE);
  writeFileSync(join(DIST, 'return_require.mjs'), RETURN_REQUIRE);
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
    ...reachable(join(MODULES, 'index.js'), '.js'),
    ...reachable(join(MODULES, 'job/renewal/renewal_calls.js'), '.js'),
    ...reachable(join(DIST, 'index.d.ts'), '.d.ts'),
  ]);
  const files = filesBelow(DIST);
  for (const file of files) if (!needed.has(file)) rmSync(file);
  console.log(`built ${needed.size} files in ${relative(process.cwd(), DIST) || '.'}`);
}

/** Exits unless the build has its inputs and its tools. */
function checkInputs() {
  const needs = [
    [
      join(PROTOS, 'holdfast/v1/holdfast.proto'),
      `Copy the repository's folder proto to ${resolve(PROTOS)}, or build in a clone.`,
    ],
    [join(ROOT, 'node_modules/ts-proto'), `Run \`npm ci\` in ${ROOT} first.`],
  ];
  const missing = needs.filter(([path]) => !existsSync(path));
  for (const [path, advice] of missing)
    console.error(`could not build holdfast: ${path} is missing. ${advice}`);
  if (missing.length > 0) process.exit(1);
}

checkInputs();
rmSync(DIST, { recursive: true, force: true });
rmSync(GENERATED, { recursive: true, force: true });
mkdirSync(GENERATED, { recursive: true });
generateMessages();
embedVersion();
embed('job/renewal', 'renewal_thread');
embed('worker/child', 'child_main');
compile();
prune();
const names = writeLibrary();
writeCommonEntry(names);
writeModuleEntry(names);
