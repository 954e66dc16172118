package io.backstay.cli.terminal;

import com.sun.source.doctree.DocCommentTree;
import com.sun.source.doctree.DocTree;
import com.sun.source.doctree.LinkTree;
import com.sun.source.doctree.LiteralTree;
import com.sun.source.doctree.ParamTree;
import com.sun.source.doctree.TextTree;
import com.sun.source.tree.ClassTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.util.DocTrees;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreePathScanner;
import io.backstay.fake.SchemaValidator;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.StandardLocation;
import javax.tools.ToolProvider;

/** Reads the Javadoc of Backstay's types from their sources, as plain text. */
final class JavadocReader {
  private final Set<Class<?>> read = new HashSet<>();

  /** By the binary name of a type, followed by {@code #name} for a member. */
  private final Map<String, String> texts = new HashMap<>();

  /** The first sentence about a type. */
  Optional<String> summary(Class<?> type) {
    return find(type, type.getName());
  }

  /** The {@code @param} of a record's component, or the first sentence about a method. */
  Optional<String> member(Class<?> type, String name) {
    return find(type, type.getName() + "#" + name);
  }

  private Optional<String> find(Class<?> type, String key) {
    if (read.add(type.getNestHost())) read(type.getNestHost());
    return Optional.ofNullable(texts.get(key)).filter(text -> !text.isEmpty());
  }

  private void read(Class<?> outermost) {
    String file = outermost.getName().replace('.', '/') + ".java";
    JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
    try (Stream<Path> modules = Files.walk(SchemaValidator.root(), 2);
        StandardJavaFileManager files =
            compiler.getStandardFileManager(null, null, StandardCharsets.UTF_8)) {
      List<Path> sources =
          modules
              .flatMap(module ->
                  Stream.of(module.resolve("src/main/java"), module.resolve("src/test/java")))
              .map(directory -> directory.resolve(file))
              .filter(Files::exists)
              .toList();
      if (sources.isEmpty()) return; // a type of the JDK or of a library
      // Parsing needs no class path, and the compiler would open each of its jars.
      files.setLocation(StandardLocation.CLASS_PATH, List.of());
      JavacTask task =
          (JavacTask)
              compiler.getTask(
                  null,
                  files,
                  null,
                  List.of("-proc:none"),
                  null,
                  files.getJavaFileObjectsFromPaths(sources));
      for (var unit : task.parse())
        new CommentScanner(DocTrees.instance(task)).scan(unit, outermost.getPackageName() + ".");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Passes down the prefix of the binary names. */
  private final class CommentScanner extends TreePathScanner<Void, String> {
    private final DocTrees trees;

    CommentScanner(DocTrees trees) {
      this.trees = trees;
    }

    @Override
    public Void visitClass(ClassTree type, String prefix) {
      String name = prefix + type.getSimpleName();
      DocCommentTree comment = trees.getDocCommentTree(getCurrentPath());
      if (comment != null) {
        texts.put(name, plain(comment.getFirstSentence()));
        for (DocTree tag : comment.getBlockTags())
          if (tag instanceof ParamTree param)
            texts.put(name + "#" + param.getName(), plain(param.getDescription()));
      }
      return super.visitClass(type, name + "$");
    }

    @Override
    public Void visitMethod(MethodTree method, String prefix) {
      DocCommentTree comment = trees.getDocCommentTree(getCurrentPath());
      if (comment != null && method.getParameters().isEmpty())
        texts.putIfAbsent(
            prefix.replaceFirst("\\$$", "#") + method.getName(), plain(comment.getFirstSentence()));
      return null;
    }
  }

  private static String plain(List<? extends DocTree> parts) {
    return parts.stream()
        .map(part ->
            switch (part) {
              case LiteralTree code -> code.getBody().getBody();
              case LinkTree link -> link.getReference().getSignature().replaceFirst("^#", "");
              case TextTree text -> text.getBody();
              default -> part.toString();
            })
        .collect(Collectors.joining())
        .replaceAll("\\s+", " ")
        .strip();
  }
}
