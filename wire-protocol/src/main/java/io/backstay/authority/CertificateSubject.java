package io.backstay.authority;

import io.backstay.model.Names;
import io.backstay.model.Role;
import io.backstay.model.VolumeRecord;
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
 * The owner of a certificate and, for an NBD client, the volumes that it may use. Each volume has a
 * subject alternative name of type URI, in addition to the name described in {@link PeerUri}:
 *
 * <pre>
 *   backstay-volume://GROUP/NAME/BORN        backstay-volume://home/vol0/17
 * </pre>
 *
 * BORN distinguishes the volume from earlier and later ones with the same name.
 *
 * @param volumes by name, with {@link VolumeRecord#createdVersion}; empty unless the peer is a
 *     {@link Role#CLIENT}
 */
public record CertificateSubject(Peer peer, Map<String, Long> volumes) {
  private static final String SCHEME = "backstay-volume";

  public CertificateSubject {
    Objects.requireNonNull(peer, "peer");
    volumes = Map.copyOf(volumes);
    for (String volume : volumes.keySet()) Names.requireValid("volume", volume);
    if (volumes.isEmpty() == (peer.role() == Role.CLIENT)) {
      throw new IllegalArgumentException(
          "%s lists %d volumes: a client must list the volumes it may use, and other roles must not list any"
              .formatted(PeerUri.format(peer), volumes.size()));
    }
  }

  /**
   * Reads the subject from a certificate. Does not check who issued it.
   *
   * @throws CertificateException unless the certificate contains exactly one identity in this
   *     format
   */
  public static CertificateSubject fromCertificate(X509Certificate certificate)
      throws CertificateException {
    Peer peer = PeerUri.peer(certificate);
    Map<String, Long> volumes = new TreeMap<>();
    String start = uriPrefix(peer);
    for (String uri : PeerUri.uris(certificate, SCHEME)) {
      if (!uri.startsWith(start)) {
        throw new CertificateException(
            "the certificate of %s lists '%s', which is a volume in another group"
                .formatted(PeerUri.format(peer), uri));
      }
      put(uri.substring(start.length()), volumes);
    }
    try {
      return new CertificateSubject(peer, volumes);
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
    String start = uriPrefix(peer);
    List<String> uris = new ArrayList<>(List.of(PeerUri.format(peer)));
    new TreeMap<>(volumes)
        .forEach((volume, createdVersion) -> uris.add(start + volume + "/" + createdVersion));
    return uris;
  }

  private static String uriPrefix(Peer peer) {
    return SCHEME + "://" + peer.group() + "/";
  }

  /**
   * Whether the subject may read and write the volume as a block device.
   *
   * @param createdVersion empty for anything other than a volume, such as an exported point; only
   *     operators may use such devices
   */
  public boolean canUseVolume(String volume, Optional<Long> createdVersion) {
    return switch (peer.role()) {
      case OPERATOR -> true;
      case CLIENT -> createdVersion.isPresent() && createdVersion.get().equals(volumes.get(volume));
      case CATALOG, STORAGE, PROXY, ARCHIVE, WORKER, GATEWAY -> false;
    };
  }
}
