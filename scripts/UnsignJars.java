/**
 * Removes the signatures from the given jars. The JVM cannot put signed classes into its AOT cache,
 * and would verify Bouncy Castle's 6,000 entries at every start. Only JCE providers need a
 * signature, and Backstay does not use Bouncy Castle as one.
 */
void main(String[] jars) throws IOException {
  for (String jar : jars) {
    try (var zip = FileSystems.newFileSystem(Path.of(jar));
        var signatures = Files.newDirectoryStream(zip.getPath("META-INF"), "*.{SF,RSA,DSA,EC}")) {
      for (Path signature : signatures) Files.delete(signature);
      Path path = zip.getPath("META-INF/MANIFEST.MF");
      var manifest = new Manifest(new ByteArrayInputStream(Files.readAllBytes(path)));
      manifest.getEntries().clear();
      try (var out = Files.newOutputStream(path)) {
        manifest.write(out);
      }
    }
  }
}
