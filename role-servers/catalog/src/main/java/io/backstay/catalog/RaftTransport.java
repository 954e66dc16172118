package io.backstay.catalog;

import io.backstay.model.BackstayException;
import io.backstay.model.Bytes;
import io.backstay.model.ErrorCode;
import io.backstay.wire.CatalogNodeInfo;
import io.backstay.wire.Command;
import io.backstay.wire.Command.RaftCall.Kind;
import io.backstay.wire.Reply;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Collection;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.RpcFactory;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.ServerFactory;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.thirdparty.com.google.protobuf.MessageLite;
import org.apache.ratis.util.IOUtils;
import org.apache.ratis.util.ProtoUtils;

/**
 * Carries the calls of Ratis over the group's own connections. They therefore need no port, and are
 * subject to the usual certificates, membership and limits. Public only because Ratis creates it by
 * name.
 */
public final class RaftTransport implements RpcType {

  private static final String PEERS = "backstay.peers";

  /** A frozen node must not hold up its appender for long after it resumes. */
  private static final Duration CALL_MAX = Duration.ofSeconds(5);

  static Parameters parameters(PeerMonitor peers) {
    Parameters parameters = new Parameters();
    parameters.put(PEERS, peers, PeerMonitor.class);
    return parameters;
  }

  @Override
  public String name() {
    return RaftTransport.class.getName();
  }

  @Override
  public RpcFactory newFactory(Parameters parameters) {
    return new ServerFactory() {
      @Override
      public RpcType getRpcType() {
        return RaftTransport.this;
      }

      @Override
      public RaftServerRpc newRaftServerRpc(RaftServer server) {
        return new OutgoingRpc(parameters.get(PEERS, PeerMonitor.class));
      }
    };
  }

  /**
   * Hands a call from another node to Ratis.
   *
   * @param sender name in the caller's certificate
   */
  static Reply deliver(RaftServer server, String sender, Command.RaftCall call)
      throws IOException, BackstayException {
    byte[] bytes = call.request().toArray();
    MessageLite reply =
        switch (call.kind()) {
          case REQUEST_VOTE -> {
            var request = RequestVoteRequestProto.parseFrom(bytes);
            requireNames(request.getServerRequest(), sender, server);
            yield server.requestVote(request);
          }
          case APPEND_ENTRIES -> {
            var request = AppendEntriesRequestProto.parseFrom(bytes);
            requireNames(request.getServerRequest(), sender, server);
            yield server.appendEntries(request);
          }
          case INSTALL_SNAPSHOT -> {
            var request = InstallSnapshotRequestProto.parseFrom(bytes);
            requireNames(request.getServerRequest(), sender, server);
            requireSnapshotNames(request);
            yield server.installSnapshot(request);
          }
          case START_ELECTION -> {
            var request = StartLeaderElectionRequestProto.parseFrom(bytes);
            requireNames(request.getServerRequest(), sender, server);
            yield server.startLeaderElection(request);
          }
        };
    return new Reply.RaftResponse(Bytes.of(reply.toByteArray()));
  }

  /** Hands Ratis a heartbeat in the receiver's current term, without entries or a commit index. */
  static void deliverHeartbeat(RaftServer.Division receiver, RaftPeerId leader) throws IOException {
    var header =
        RaftRpcRequestProto.newBuilder()
            .setRequestorId(leader.toByteString())
            .setReplyId(receiver.getId().toByteString())
            .setRaftGroupId(
                ProtoUtils.toRaftGroupIdProtoBuilder(receiver.getMemberId().getGroupId()));
    receiver
        .getRaftServer()
        .appendEntries(
            AppendEntriesRequestProto.newBuilder()
                .setServerRequest(header)
                .setLeaderTerm(receiver.getInfo().getCurrentTerm())
                .setLeaderCommit(RaftLog.INVALID_LOG_INDEX)
                .build());
  }

  /** Ratis checks neither id. A node that was filled again must not answer for its former self. */
  private static void requireNames(RaftRpcRequestProto request, String sender, RaftServer server)
      throws BackstayException {
    if (!CatalogNodeInfo.nodeNameOfRaftId(request.getRequestorId().toStringUtf8()).equals(sender))
      throw ErrorCode.NOT_AUTHORISED.exception(sender + " may call only under its own name");
    if (!request.getReplyId().equals(server.getId().toByteString()))
      throw ErrorCode.UNKNOWN_SERVER.exception("this node is now " + server.getId());
  }

  /** The leader chooses the file names, which must not lead out of the node's directory. */
  private static void requireSnapshotNames(InstallSnapshotRequestProto request)
      throws BackstayException {
    boolean arePlain =
        request.getSnapshotChunk().getFileChunksList().stream()
            .allMatch(chunk -> chunk.getFilename().matches("(sm/)?snapshot\\.\\d+_\\d+"));
    if (!arePlain || !request.getSnapshotChunk().getRequestId().matches("[\\w-]+"))
      throw ErrorCode.BAD_INPUT.exception("a snapshot has an invalid file name");
  }

  private final class OutgoingRpc implements RaftServerRpc {
    private final PeerMonitor peers;

    OutgoingRpc(PeerMonitor peers) {
      this.peers = peers;
    }

    private byte[] call(RaftRpcRequestProto to, Kind kind, MessageLite request) throws IOException {
      String node = CatalogNodeInfo.nodeNameOfRaftId(to.getReplyId().toStringUtf8());
      Command call = new Command.RaftCall(kind, Bytes.of(request.toByteArray()));
      try {
        Reply reply = peers.call(node, call, CALL_MAX);
        if (reply instanceof Reply.RaftResponse(Bytes answer)) return answer.toArray();
        throw new IOException("%s answered %s".formatted(node, reply.description()));
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw IOUtils.toInterruptedIOException("calling " + node, e);
      }
    }

    @Override
    public RequestVoteReplyProto requestVote(RequestVoteRequestProto request) throws IOException {
      // A node that the others cannot reach, or whose clock is wrong, must not ask for votes. After
      // stepping down, it times out before the others do, so it would win every following election.
      if (peers.isUnfitToLead())
        throw new IOException("an unreachable node, or one with a wrong clock, is no candidate");
      return RequestVoteReplyProto.parseFrom(
          call(request.getServerRequest(), Kind.REQUEST_VOTE, request));
    }

    @Override
    public AppendEntriesReplyProto appendEntries(AppendEntriesRequestProto request)
        throws IOException {
      return AppendEntriesReplyProto.parseFrom(
          call(request.getServerRequest(), Kind.APPEND_ENTRIES, request));
    }

    @Override
    public InstallSnapshotReplyProto installSnapshot(InstallSnapshotRequestProto request)
        throws IOException {
      return InstallSnapshotReplyProto.parseFrom(
          call(request.getServerRequest(), Kind.INSTALL_SNAPSHOT, request));
    }

    @Override
    public StartLeaderElectionReplyProto startLeaderElection(
        StartLeaderElectionRequestProto request) throws IOException {
      return StartLeaderElectionReplyProto.parseFrom(
          call(request.getServerRequest(), Kind.START_ELECTION, request));
    }

    @Override
    public RpcType getRpcType() {
      return RaftTransport.this;
    }

    /** Only for Ratis's log messages. Addresses come from the catalog's records. */
    @Override
    public InetSocketAddress getInetSocketAddress() {
      return InetSocketAddress.createUnresolved("localhost", 0);
    }

    @Override
    public void start() {}

    @Override
    public void addRaftPeers(Collection<RaftPeer> added) {}

    @Override
    public void handleException(RaftPeerId peer, Exception failure, boolean reconnect) {}

    @Override
    public void close() {}
  }
}
