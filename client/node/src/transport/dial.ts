// Opens HTTP/2 sessions to a node, also for the renewal thread. It ignores proxies that the
// environment names.

import dns from 'node:dns';
import { readFileSync } from 'node:fs';
import { type ClientHttp2Session, connect } from 'node:http2';
import { type Socket, connect as connectPlainly, isIP } from 'node:net';
import {
  type ConnectionOptions,
  checkServerIdentity,
  connect as connectSecurely,
  createSecureContext,
} from 'node:tls';
import { clearTimeout, nextTick, setImmediate, setTimeout } from '../model/real_time';
import type { Credentials } from './credentials';
import type { Endpoint } from './endpoints';
import { trustSystemRoots } from './system_roots';

export interface Link {
  socket: Socket;
  session: ClientHttp2Session;
}

export type Trust = Pick<Credentials, 'tls'>;

/** RFC 8305 recommends this head start for each address. */
const NEXT_ADDRESS_MS = 250;
const FAVOURITE_MS = 750;
/** Node's default of 10 would reset streams while large requests wait. The callers bound those. */
const SESSION_MEGABYTES_MAX = 1 << 20;

function tlsOptions(endpoint: Endpoint, { tls }: Trust): ConnectionOptions {
  const { GRPC_DEFAULT_SSL_ROOTS_FILE_PATH: roots, GRPC_SSL_CIPHER_SUITES: ciphers } = process.env;
  const name = tls?.serverName ?? endpoint.host;
  return {
    ...tls,
    ca: tls?.ca ?? (roots ? readFileSync(roots) : undefined),
    ciphers,
    // TLS forbids sending an address as the name. The certificate is still checked against it.
    servername: isIP(name) ? 'holdfast.invalid' : name,
    checkServerIdentity: (_sent, certificate) => checkServerIdentity(name, certificate),
    // Overrides NODE_TLS_REJECT_UNAUTHORIZED.
    rejectUnauthorized: true,
    ALPNProtocols: ['h2'],
  };
}

/** Returns what connects to one of the endpoint's hosts. Throws if the TLS settings are unusable. */
export function connector(endpoint: Endpoint, credentials: Trust): (host: string) => Link {
  const tls = credentials.tls && tlsOptions(endpoint, credentials);
  const secure = tls && { ...tls, secureContext: createSecureContext(tls) };
  if (secure && secure.ca === undefined) trustSystemRoots(secure.secureContext);
  return (host) => {
    const address = { host, port: endpoint.port, autoSelectFamily: true };
    const socket = secure ? connectSecurely({ ...address, ...secure }) : connectPlainly(address);
    // The URL only gives the scheme. It could not hold an IPv6 address with a zone.
    const session = connect(`${secure ? 'https' : 'http'}://holdfast.invalid`, {
      createConnection: () => socket,
      settings: { enablePush: false },
      maxSessionMemory: SESSION_MEGABYTES_MAX,
    });
    return { socket, session };
  };
}

/** `lost` may be called several times. The first call has the reason. */
export function onLoss({ socket, session }: Link, lost: (why: string) => void): void {
  for (const part of [socket, session]) {
    part.on('error', (error: Error) => lost(String(error)));
    // A session reports its error only after its socket has closed.
    part.on('close', () => setImmediate(lost, 'it was closed'));
  }
}

export function destroy({ socket, session }: Link): void {
  session.destroy();
  // The session would wait for a connect or a write, and either keeps the process alive.
  socket.destroy();
}

/**
 * Races the addresses of a name until one of them speaks HTTP/2. Node's `autoSelectFamily` would
 * give up a distant address after its head start, and stay with one whose handshake fails.
 */
export class Dial {
  /** The name has more than one address. */
  hasChoice = false;
  /** The address of the link that has won. */
  winner: string | undefined;
  private addresses: string[] = [];
  private readonly racing = new Set<Link>();
  private timer: NodeJS.Timeout | undefined;
  private isOver = false;

  /**
   * Unless it is stopped, it calls `done` once, with the winner or the reason for the failure.
   * `favourite`: an address that goes first, with a longer head start.
   */
  constructor(
    host: string,
    private readonly open: (address: string) => Link,
    private readonly done: (result: Link | string) => void,
    private readonly favourite?: string,
  ) {
    const found = (error: Error | null, all: { address: string }[]): void => {
      if (error) return this.finish(`Name resolution failed for ${host}: ${error.message}`);
      this.addresses = all.map(({ address }) => address).filter((one) => one !== favourite);
      if (favourite !== undefined) this.addresses.unshift(favourite);
      this.hasChoice = this.addresses.length > 1;
      this.tryNext('the name has no address');
    };
    if (isIP(host)) nextTick(found, null, [{ address: host }]);
    else dns.lookup(host, { all: true }, found);
  }

  stop(): void {
    this.isOver = true;
    clearTimeout(this.timer);
    for (const link of this.racing) destroy(link);
    this.racing.clear();
  }

  private tryNext(lastError: string): void {
    clearTimeout(this.timer);
    if (this.isOver) return;
    const address = this.addresses.shift();
    if (address !== undefined) this.race(address);
    else if (this.racing.size === 0)
      this.finish(`No connection established. Last error: ${lastError}`);
  }

  private race(address: string): void {
    let link: Link;
    try {
      link = this.open(address);
    } catch (error) {
      return this.tryNext(String(error));
    }
    this.racing.add(link);
    const headStartMs = address === this.favourite ? FAVOURITE_MS : NEXT_ADDRESS_MS;
    this.timer = setTimeout(() => this.tryNext(''), headStartMs).unref();
    link.session.unref();
    link.session.once('remoteSettings', () => {
      if (!this.racing.delete(link)) return;
      this.winner = address;
      this.finish(link);
    });
    onLoss(link, (why) => {
      if (!this.racing.delete(link)) return;
      destroy(link);
      this.tryNext(why);
    });
  }

  private finish(result: Link | string): void {
    if (this.isOver) return;
    this.stop();
    this.done(result);
  }
}
