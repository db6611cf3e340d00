import { Client, QueueFull } from 'holdfast';

// Next.js loads a module again for each bundle, and after each edit.
const hf = (globalThis.holdfast ??= Client.fromEnvironment());

export async function POST(request) {
  const { to } = await request.json();
  try {
    return Response.json({ id: await hf.enqueue('mail', { to }) }, { status: 202 });
  } catch (error) {
    if (error instanceof QueueFull) return new Response('Try again later', { status: 503 });
    throw error;
  }
}
