package io.backstay.host.group;

import io.backstay.authority.PeerUri;
import io.backstay.device.SmallFile;
import io.backstay.model.OperatorList;
import io.backstay.model.Signed;
import io.backstay.pki.CertificateFiles;
import io.backstay.wire.Cbor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;

/** The group's operators, as stored on the first host and in the recovery kit (rule N4). */
public record Operators(Layout layout) {
  private Path file() {
    return layout.operator().resolve("operators");
  }

  /** The newest list; empty if only the first host's own operator has ever existed. */
  public Optional<Signed> signed() throws IOException {
    return Files.exists(file())
        ? Optional.of(Cbor.read(Files.readAllBytes(file()), Signed.class))
        : Optional.empty();
  }

  public OperatorList list(String group) throws IOException {
    Optional<Signed> signed = signed();
    OperatorList known =
        signed.isPresent()
            ? Cbor.read(signed.get().content().toArray(), OperatorList.class)
            : new OperatorList(group, 0, new TreeMap<>(), new TreeSet<>());
    // The first host's keys may be new, because lost keys are regenerated.
    List<String> own = keys(OperatorFiles.of(layout));
    return known.keys().containsAll(own) ? known : known.with(OperatorFiles.NAME, own);
  }

  /** Signs the updated list with this host's operator key. */
  public Signed write(OperatorList next) throws IOException {
    Signed signed = OperatorFiles.of(layout).signing().load().sign(Cbor.write(next));
    SmallFile.replace(file(), Cbor.write(signed));
    return signed;
  }

  /** The keys for TLS and for signatures. */
  public static List<String> keys(OperatorFiles files) throws IOException {
    List<String> keys = new ArrayList<>();
    for (Path file : List.of(files.certificate(), files.signing().certificate()))
      keys.add(PeerUri.key(CertificateFiles.readCertificate(file)));
    return keys;
  }
}
