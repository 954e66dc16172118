/**
 * Reads and writes the files of dqlite and cowsql nodes, to recover a broken cluster.
 *
 * <p>{@link io.backstay.dqlite.NodeDirectoryReader} reads the copy of a node's directory and
 * changes nothing. {@link io.backstay.dqlite.RecoverableState} finds the newest state that can be
 * assembled from the copies. {@link io.backstay.dqlite.ClusterRebuilder} writes that state to new
 * node directories.
 *
 * <pre>
 * metadata1, metadata2                    term and vote, written alternately      {@link RaftMetadata}
 * 0000000000000980-0000000000001024       closed segment: first and last index {@link RaftSegment}
 * open-3                                  the segment being written          {@link RaftSegment}
 * snapshot-TERM-INDEX-TIMESTAMP           the database up to that index        {@link RaftSnapshot}
 * snapshot-TERM-INDEX-TIMESTAMP.meta      the members at that index            {@link RaftSnapshot}
 * info.yaml, cluster.yaml                 this node, all nodes                 {@link MembersYaml}
 * </pre>
 *
 * <p>Integers are little-endian. Ids and terms are unsigned. These classes do not use the cluster's
 * own library, because that library modifies a directory on opening and discards damaged segments.
 */
package io.backstay.dqlite;
