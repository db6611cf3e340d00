// The name that a server's certificate must have. The renewal thread uses this file too.

import { isIP } from 'node:net';
import { type PeerCertificate, checkServerIdentity } from 'node:tls';

interface NameCheck {
  servername: string;
  checkServerIdentity: (name: string, certificate: PeerCertificate) => Error | undefined;
}

/** TLS forbids sending an address as the name. The certificate is still checked against it. */
export function expectName(host: string): NameCheck {
  return {
    servername: isIP(host) ? 'holdfast.invalid' : host,
    checkServerIdentity: (_name, certificate) => checkServerIdentity(host, certificate),
  };
}
