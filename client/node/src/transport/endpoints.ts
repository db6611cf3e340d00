// Endpoints as people write them: 'node-1:7400, node-2:7400', with IPv6 addresses in brackets.

import { BlockList, isIP, isIPv6 } from 'node:net';

export interface Endpoint {
  /** A name or an address, IPv6 without brackets. */
  host: string;
  port: number;
}

const DEFAULT_PORT = 7400;
const ENDPOINTS_MAX = 100;

export function toText({ host, port }: Endpoint): string {
  return isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Judges by the text alone, without a lookup of the name. */
export function isLoopback({ host }: Endpoint): boolean {
  if (!isIP(host)) return /(^|\.)localhost\.?$/i.test(host);
  const loopback = new BlockList();
  loopback.addSubnet('127.0.0.0', 8);
  loopback.addAddress('::1', 'ipv6');
  return loopback.check(host, isIPv6(host) ? 'ipv6' : 'ipv4');
}

function wrong(text: string, why: string): TypeError {
  return new TypeError(`endpoint '${text}': ${why}`);
}

function parsePort(text: string, port: string | undefined): number {
  if (port === undefined) return DEFAULT_PORT;
  const number = /^\d{1,5}$/.test(port) ? Number(port) : 0;
  if (number < 1 || number > 65_535) {
    throw wrong(text, `'${port}' is not a port number from 1 to 65535`);
  }
  return number;
}

function parseEndpoint(text: string): Endpoint {
  const scheme = /^[a-z]+:\/\//.exec(text);
  if (scheme !== null) throw wrong(text, `write HOST:PORT, without ${scheme[0]}`);
  if (/[/@?#=]/.test(text)) throw wrong(text, 'write HOST:PORT and nothing else');
  const bracketed = /^\[([^\]]*)\](?::(.*))?$/.exec(text);
  if (bracketed !== null) {
    const [, host = '', port] = bracketed;
    if (!isIPv6(host)) throw wrong(text, 'there is no IPv6 address in the brackets');
    return { host, port: parsePort(text, port) };
  }
  const parts = text.split(':');
  if (parts.length > 2) throw wrong(text, 'write an IPv6 address as [ADDRESS]:PORT');
  const [host = '', port] = parts;
  if (host === '') throw wrong(text, 'the host is missing; write HOST:PORT');
  return { host, port: parsePort(text, port) };
}

/** 1 to 100 endpoints, separated by commas or spaces, each named once. */
export function parseEndpoints(endpoints: string | readonly string[]): Endpoint[] {
  const texts = [endpoints].flat().flatMap((text: unknown) => {
    if (typeof text === 'string') return text.split(/[\s,]+/).filter((part) => part !== '');
    // Not shown, because another library's settings may hold a password.
    throw new TypeError(`endpoints: write 'HOST:PORT', not a value of type ${typeof text}`);
  });
  if (texts.length === 0) throw new TypeError('no endpoint; write HOST:PORT');
  if (texts.length > ENDPOINTS_MAX) {
    throw new TypeError(`${texts.length} endpoints, and the limit is ${ENDPOINTS_MAX}`);
  }
  if (/[@?=]/.test(texts.join())) {
    throw new TypeError(
      'the endpoint is not shown, because it may contain a password; ' +
        'write HOST:PORT and nothing else',
    );
  }
  const byText = new Map(texts.map(parseEndpoint).map((one) => [toText(one), one]));
  return [...byText.values()];
}
