package shop;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;

/** A proxy for a local node. A connection that begins without a route gets only HTTP 404s. */
final class Ingress implements AutoCloseable {
  private static final int PREFACE_BYTES = 24;
  private static final int HEADERS = 1;
  private static final int SETTINGS = 4;
  private static final int ENDS_HEADERS_AND_STREAM = 5;
  private static final byte STATUS_404 = (byte) 0x8d; // Entry 13 of HPACK's static table.

  final AtomicInteger rejected = new AtomicInteger();
  volatile boolean hasRoute;

  private final ServerSocket listener = new ServerSocket(0, 0, InetAddress.getByName("127.0.0.1"));
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final Queue<Socket> sockets = new ConcurrentLinkedQueue<>();

  Ingress(String node) throws IOException {
    int port = Integer.parseInt(node.substring(node.lastIndexOf(':') + 1));
    threads.submit(() -> {
      while (true) {
        Socket client = listener.accept();
        sockets.add(client);
        threads.submit(() -> hasRoute ? forward(client, port) : reject(client));
      }
    });
  }

  String endpoint() {
    return "127.0.0.1:" + listener.getLocalPort();
  }

  void loseRoute() throws IOException {
    hasRoute = false;
    for (Socket socket = sockets.poll(); socket != null; socket = sockets.poll()) {
      socket.close();
    }
  }

  @Override
  public void close() throws IOException {
    listener.close();
    loseRoute();
    threads.shutdown();
  }

  private long forward(Socket client, int port) throws IOException {
    try (var node = new Socket(listener.getInetAddress(), port)) {
      threads.submit(() -> node.getInputStream().transferTo(client.getOutputStream()));
      return client.getInputStream().transferTo(node.getOutputStream());
    }
  }

  private long reject(Socket client) throws IOException {
    var input = new DataInputStream(client.getInputStream());
    input.skipNBytes(PREFACE_BYTES);
    writeFrame(client, SETTINGS, 0, 0);
    while (true) {
      int lengthAndType = input.readInt();
      input.readByte();
      int stream = input.readInt();
      input.skipNBytes(lengthAndType >>> 8);
      if ((lengthAndType & 0xff) == HEADERS) {
        writeFrame(client, HEADERS, ENDS_HEADERS_AND_STREAM, stream, STATUS_404);
        rejected.incrementAndGet();
      }
    }
  }

  private static void writeFrame(Socket client, int type, int flags, int stream, byte... payload)
      throws IOException {
    client.getOutputStream().write(ByteBuffer.allocate(9 + payload.length)
        .putInt(payload.length << 8 | type).put((byte) flags).putInt(stream).put(payload).array());
  }
}
