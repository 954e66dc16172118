package io.backstay.client.file;

import io.backstay.files.DirectoryListing;
import io.backstay.files.FileEntry;
import io.backstay.files.FileSink;
import io.backstay.files.GuestPaths;
import io.backstay.model.BackstayException;
import io.backstay.model.ErrorCode;
import io.backstay.wire.Channel;
import io.backstay.wire.ChannelClosedException;
import io.backstay.wire.Frame;
import io.backstay.wire.Message;
import io.backstay.wire.Payload;
import io.backstay.wire.Reply;
import io.backstay.wire.ServerRpc;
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
final class FileStreamReader implements Closeable {
  private final Channel channel;

  /** How many bytes of the current file are still expected. */
  private long remainingBytes;

  private FileStreamReader(Channel channel) {
    this.channel = channel;
  }

  static FileStreamReader open(ServerRpc servers, String archive, Message.OpenFiles request)
      throws BackstayException, IOException, InterruptedException {
    Channel channel = servers.openChannel(archive);
    try {
      channel.send(Frame.of(request));
      return new FileStreamReader(channel);
    } catch (IOException | InterruptedException | RuntimeException e) {
      channel.close();
      throw e;
    }
  }

  Message.FilesFound header() throws BackstayException, IOException, InterruptedException {
    Message message = next();
    if (message instanceof Message.FilesFound found) return found;
    throw invalid(message.description());
  }

  /** Receives up to {@code limit} entries, and returns whether the directory has more. */
  boolean readListing(DirectoryListing into, int limit)
      throws BackstayException, IOException, InterruptedException {
    for (int count = 0; ; ) {
      switch (next()) {
        case Message.FilesListed(List<FileEntry> some) -> {
          count += some.size();
          if (count > limit) throw invalid("too many entries");
          some.forEach(into::add);
        }
        case Message.FilesEnd(Optional<String> problem) -> {
          return problem.isPresent() || into.isTruncated();
        }
        case Message other -> throw invalid(other.description());
      }
    }
  }

  /** Returns what is missing from the copy, if anything. */
  Optional<String> copyTo(FileSink sink)
      throws BackstayException, IOException, InterruptedException {
    while (true) {
      Frame frame = receive();
      try (Payload payload = frame.payload()) {
        if (payload.firstDamagedBlock() >= 0)
          throw ErrorCode.CORRUPT
              .exception("the received data does not match its checksum")
              .attempted("download from " + channel.peer().name())
              .next("try again; if this happens again, check the point with 'backstay verify'");
        switch (frame.message()) {
          case Message.FileBegin(FileEntry entry, int mode, Optional<String> inode)
              when remainingBytes == 0 -> {
            if (!GuestPaths.isNormalized(entry.path()))
              throw invalid("the path '%s'".formatted(entry.path()));
            remainingBytes = entry.kind() == FileEntry.Kind.FILE ? entry.sizeBytes() : 0;
            if (inode.isPresent()) sink.beginHardLink(entry, mode & 0777, inode.get());
            else sink.beginEntry(entry, mode & 0777);
          }
          case Message.FileBytes _ -> bytes(payload.bytes(), sink);
          case Message.FileZeroes(long length) -> zeroes(length, sink);
          case Message.ImageChunk chunk when chunk.payloadBytes() == payload.sizeBytes() ->
              expand(chunk, payload.bytes(), sink);
          case Message.FilesRestart _ -> {
            remainingBytes = 0;
            sink.discardAllAndRestart();
          }
          case Message.FilesEnd(Optional<String> problem) when remainingBytes == 0 -> {
            return problem;
          }
          case Message other -> throw invalid(other.description());
        }
      }
    }
  }

  /** Passes on each run of data blocks or zero blocks. */
  private void expand(Message.ImageChunk chunk, ByteBuffer packed, FileSink sink)
      throws BackstayException, IOException, InterruptedException {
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
      throws BackstayException, IOException, InterruptedException {
    count(bytes.remaining());
    sink.write(bytes);
  }

  private void zeroes(long length, FileSink sink)
      throws BackstayException, IOException, InterruptedException {
    count(length);
    sink.writeZeroes(length);
  }

  private void count(long length) throws IOException {
    if (length <= 0 || length > remainingBytes) throw invalid("data beyond the end of a file");
    remainingBytes -= length;
  }

  private Message next() throws BackstayException, IOException, InterruptedException {
    Frame frame = receive();
    frame.payload().close();
    return frame.message();
  }

  private Frame receive() throws BackstayException, IOException, InterruptedException {
    Frame frame;
    try {
      frame = channel.receive();
    } catch (ChannelClosedException e) {
      throw new UnreachableException(
          "%s broke off the transfer: %s".formatted(channel.peer().name(), e.getMessage()), e);
    }
    if (!(frame.message() instanceof Message.Response(Reply.Refused refused))) return frame;
    frame.payload().close();
    throw new BackstayException(refused.error());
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
