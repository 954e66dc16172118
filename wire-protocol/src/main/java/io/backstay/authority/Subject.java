package io.backstay.authority;

import io.backstay.model.Names;
import io.backstay.model.ProtectionRecord;
import io.backstay.model.Role;
import io.backstay.wire.Peer;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The owner of a certificate and, for an NBD client, the volumes that it may use (rule K5). Each
 * volume has a subject alternative name of type URI, in addition to the name described in {@link
 * PeerUri}:
 *
 * <pre>
 *   backstay-volume://GROUP/NAME/BORN        backstay-volume://home/vol0/17
 * </pre>
 *
 * BORN distinguishes the volume from earlier and later ones with the same name (rule U8).
 *
 * @param volumes by name, with {@link ProtectionRecord#born}; empty unless the peer is a {@link
 *     Role#CLIENT}
 */
public record Subject(Peer peer, Map<String, Long> volumes) {
  private static final String SCHEME = "backstay-volume";

  public Subject {
    Objects.requireNonNull(peer, "peer");
    volumes = Map.copyOf(volumes);
    for (String volume : volumes.keySet()) Names.require("volume", volume);
    if (volumes.isEmpty() == (peer.role() == Role.CLIENT)) {
      throw new IllegalArgumentException(
          "%s lists %d volumes: a client must list the volumes it may use, and other roles must not list any"
              .formatted(PeerUri.of(peer), volumes.size()));
    }
  }

  /**
   * Reads the subject from a certificate. Does not check who issued it.
   *
   * @throws CertificateException unless the certificate contains exactly one identity in this
   *     format
   */
  public static Subject of(X509Certificate certificate) throws CertificateException {
    Peer peer = PeerUri.peer(certificate);
    Map<String, Long> volumes = new TreeMap<>();
    String start = start(peer);
    for (String uri : PeerUri.uris(certificate, SCHEME)) {
      if (!uri.startsWith(start)) {
        throw new CertificateException(
            "the certificate of %s lists '%s', which is a volume in another group"
                .formatted(PeerUri.of(peer), uri));
      }
      put(uri.substring(start.length()), volumes);
    }
    try {
      return new Subject(peer, volumes);
    } catch (IllegalArgumentException e) {
      throw new CertificateException(e.getMessage(), e);
    }
  }

  private static void put(String volume, Map<String, Long> into) throws CertificateException {
    int slash = volume.indexOf('/');
    try {
      into.put(volume.substring(0, slash), Long.parseLong(volume.substring(slash + 1)));
    } catch (IndexOutOfBoundsException | NumberFormatException e) {
      throw new CertificateException(
          "the certificate lists volume '%s', expected NAME/BORN: create a new certificate with 'backstay volume certificate'"
              .formatted(volume),
          e);
    }
  }

  /** The subject alternative names for a certificate of this subject. */
  public List<String> uris() {
    String start = start(peer);
    List<String> uris = new ArrayList<>(List.of(PeerUri.of(peer)));
    new TreeMap<>(volumes).forEach((volume, born) -> uris.add(start + volume + "/" + born));
    return uris;
  }

  private static String start(Peer peer) {
    return SCHEME + "://" + peer.group() + "/";
  }

  /**
   * Whether the subject may read and write the volume as a block device.
   *
   * @param born empty for anything other than a volume, such as an exported point; only operators
   *     may use such devices
   */
  public boolean mayUse(String volume, Optional<Long> born) {
    return switch (peer.role()) {
      case OPERATOR -> true;
      case CLIENT -> born.isPresent() && born.get().equals(volumes.get(volume));
      case CATALOG, STORAGE, PROXY, ARCHIVE, WORKER, GATEWAY -> false;
    };
  }
}
