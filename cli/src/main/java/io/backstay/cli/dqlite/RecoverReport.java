package io.backstay.cli.dqlite;

import io.backstay.dqlite.Newest;
import io.backstay.dqlite.Position;
import io.backstay.dqlite.Recovery;
import java.util.List;

/**
 * The new directories, from which the nodes can start.
 *
 * @param newest the state in the new directories
 * @param term the last term in their log
 * @param index the last index in their log
 */
record RecoverReport(InspectReport.State newest, long term, long index, List<Made> made) {

  /**
   * @param otherFiles files carried over from this node's copy, such as certificates
   * @param hadCopy whether there was a copy of this node
   */
  record Made(InspectReport.Node node, String directory, boolean hadCopy, List<String> otherFiles) {
    static Made of(Recovery.Made made) {
      return new Made(
          InspectReport.Node.of(made.node()),
          made.directory().toString(),
          made.hadCopy(),
          made.otherFiles());
    }
  }

  static RecoverReport of(Newest newest, List<Recovery.Made> made) {
    Position end = Recovery.end(newest);
    return new RecoverReport(
        InspectReport.State.of(newest),
        end.term(),
        end.index(),
        made.stream().map(Made::of).toList());
  }
}
