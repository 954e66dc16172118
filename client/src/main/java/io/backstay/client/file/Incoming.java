package io.backstay.client.file;

import io.backstay.files.DirectoryListing;
import io.backstay.files.FileEntry;
import io.backstay.files.FileSink;
import io.backstay.files.GuestPaths;
import io.backstay.model.Refusal;
import io.backstay.model.RefusalCode;
import io.backstay.model.RefusedException;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import io.backstay.wire.Reply;
import io.backstay.wire.Servers;
import io.backstay.wire.UnreachableException;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;

/**
 * The answer to one {@link Message.OpenFiles}. The archive is not trusted: paths, sizes and
 * checksums are checked before a sink sees them.
 */
final class Incoming implements Closeable {
  private final Channel channel;

  /** How many bytes of the current file are still expected. */
  private long left;

  private Incoming(Channel channel) {
    this.channel = channel;
  }

  static Incoming open(Servers servers, String archive, Message.OpenFiles request)
      throws RefusedException, IOException, InterruptedException {
    Channel channel = servers.open(archive);
    try {
      channel.send(Frame.of(request));
      return new Incoming(channel);
    } catch (IOException | InterruptedException | RuntimeException e) {
      channel.close();
      throw e;
    }
  }

  Message.FilesFound found() throws RefusedException, IOException, InterruptedException {
    Message message = next();
    if (message instanceof Message.FilesFound found) return found;
    throw invalid(message.words());
  }

  /** Receives up to {@code most} entries, and returns whether the directory has more. */
  boolean list(DirectoryListing into, int most)
      throws RefusedException, IOException, InterruptedException {
    for (int count = 0; ; ) {
      switch (next()) {
        case Message.FilesListed(List<FileEntry> some) -> {
          count += some.size();
          if (count > most) throw invalid("too many entries");
          some.forEach(into::add);
        }
        case Message.FilesEnd(Optional<String> problem) -> {
          return problem.isPresent() || into.hasMore();
        }
        case Message other -> throw invalid(other.words());
      }
    }
  }

  /** Returns what is missing from the copy, if anything. */
  Optional<String> copy(FileSink sink) throws RefusedException, IOException, InterruptedException {
    while (true) {
      Frame frame = receive();
      try (Payload payload = frame.payload()) {
        if (payload.firstDamagedBlock() >= 0)
          throw new RefusedException(
              Refusal.of(RefusalCode.CORRUPT, "the received data does not match its checksum")
                  .attempted("download from " + channel.peer().name())
                  .next(
                      "try again; if this happens again, check the point with 'backstay verify'"));
        switch (frame.message()) {
          case Message.FileBegin(FileEntry entry, int mode, Optional<String> inode)
              when left == 0 -> {
            if (!GuestPaths.isNormal(entry.path()))
              throw invalid("the path '%s'".formatted(entry.path()));
            left = entry.kind() == FileEntry.Kind.FILE ? entry.sizeBytes() : 0;
            if (inode.isPresent()) sink.beginHardLink(entry, mode & 0777, inode.get());
            else sink.begin(entry, mode & 0777);
          }
          case Message.FileBytes _ -> bytes(payload.bytes(), sink);
          case Message.FileZeroes(long length) -> zeroes(length, sink);
          case Message.ImageChunk chunk when chunk.payloadBytes() == payload.sizeBytes() ->
              expand(chunk, payload.bytes(), sink);
          case Message.FilesAgain _ -> {
            left = 0;
            sink.startOver();
          }
          case Message.FilesEnd(Optional<String> problem) when left == 0 -> {
            return problem;
          }
          case Message other -> throw invalid(other.words());
        }
      }
    }
  }

  /** Passes on each run of data blocks or zero blocks. */
  private void expand(Message.ImageChunk chunk, ByteBuffer packed, FileSink sink)
      throws RefusedException, IOException, InterruptedException {
    for (int at = 0; at < chunk.lengthBytes(); ) {
      int ahead = chunk.dataBlocks() >>> at / Payload.CHECKSUM_BLOCK;
      boolean isData = (ahead & 1) == 1;
      int blocks = Integer.numberOfTrailingZeros(isData ? ~ahead : ahead);
      int length = Math.min(blocks * Payload.CHECKSUM_BLOCK, chunk.lengthBytes() - at);
      if (isData) {
        bytes(packed.slice(packed.position(), length), sink);
        packed.position(packed.position() + length);
      } else {
        zeroes(length, sink);
      }
      at += length;
    }
  }

  private void bytes(ByteBuffer bytes, FileSink sink)
      throws RefusedException, IOException, InterruptedException {
    count(bytes.remaining());
    sink.bytes(bytes);
  }

  private void zeroes(long length, FileSink sink)
      throws RefusedException, IOException, InterruptedException {
    count(length);
    sink.zeroes(length);
  }

  private void count(long length) throws IOException {
    if (length <= 0 || length > left) throw invalid("data beyond the end of a file");
    left -= length;
  }

  private Message next() throws RefusedException, IOException, InterruptedException {
    Frame frame = receive();
    frame.payload().close();
    return frame.message();
  }

  private Frame receive() throws RefusedException, IOException, InterruptedException {
    Frame frame;
    try {
      frame = channel.receive();
    } catch (ChannelClosedException e) {
      throw new UnreachableException(
          "%s broke off the transfer: %s".formatted(channel.peer().name(), e.getMessage()), e);
    }
    if (!(frame.message() instanceof Message.Answer(Reply.Refused refused))) return frame;
    frame.payload().close();
    throw new RefusedException(refused.refusal());
  }

  private IOException invalid(String what) {
    return new IOException(
        "%s sent something unexpected: %s".formatted(channel.peer().name(), what));
  }

  @Override
  public void close() {
    channel.close();
  }
}
