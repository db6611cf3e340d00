// grpc-js reports nothing if a proxy ends a stream's response without trailers or a reset, until the
// request has ended too. Only its private HTTP/2 stream shows that end. If another version of
// grpc-js hides that stream elsewhere, nothing is reported here, and foreign_test.mjs fails.

import type { Readable } from 'node:stream';

/** The fields by which each layer of a call in grpc-js refers to the next. */
interface Layer {
  call?: Layer;
  nextCall?: Layer;
  child?: Layer | null;
  underlyingCalls?: Layer[];
  http2Stream?: Readable;
}

const LAYERS_MAX = 16;

/** REQUIRES: the headers of the call's response have arrived. */
export function onResponseEnd(call: object, ended: () => void): void {
  let layer: Layer | undefined = call;
  for (let depth = 0; layer && !layer.http2Stream && depth < LAYERS_MAX; ++depth) {
    layer = layer.call ?? layer.nextCall ?? layer.child ?? layer.underlyingCalls?.at(-1);
  }
  if (layer?.http2Stream?.readableEnded) ended();
  else layer?.http2Stream?.once('end', ended);
}
