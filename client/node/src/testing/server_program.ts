// Finds the program for a temporary node.

import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, dirname, join, resolve } from 'node:path';

const IN_PACKAGE = 'node_modules/holdfast-server/bin/holdfast';

/** Ends the error for a program that could not be started. */
export const HOW_TO_GET_A_SERVER =
  "install the package holdfast-server, name the program in 'binary' or HOLDFAST_BIN, or put " +
  'it in PATH. The server needs Linux: on macOS run its container, and on Windows use WSL. ' +
  'See docs/install.md';

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

function withParents(folder: string): string[] {
  const parent = dirname(folder);
  return parent === folder ? [folder] : [folder, ...withParents(parent)];
}

/** Looks where Node would, but without `require.resolve`, which bundlers rewrite. */
function packagedProgram(): string | undefined {
  const script = process.argv[1];
  const starts = [
    ...(script ? [dirname(resolve(script))] : []),
    // A bundle in the form of an ES module has no __dirname.
    ...(typeof __dirname === 'string' ? [resolve(__dirname)] : []),
    process.cwd(),
  ];
  return starts
    .flatMap(withParents)
    .map((folder) => join(folder, IN_PACKAGE))
    .find(isProgram);
}

/** HOLDFAST_BIN, or else `holdfast` in PATH, or else the program of the package holdfast-server. */
export function serverProgram(): string {
  if (process.env.HOLDFAST_BIN) return process.env.HOLDFAST_BIN;
  const folders = (process.env.PATH ?? '/usr/bin:/bin').split(delimiter);
  if (folders.some((folder) => isProgram(join(folder, 'holdfast')))) return 'holdfast';
  return packagedProgram() ?? 'holdfast';
}
