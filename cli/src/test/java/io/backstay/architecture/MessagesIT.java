package io.backstay.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.source.tree.BinaryTree;
import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.ExpressionTree;
import com.sun.source.tree.MethodInvocationTree;
import com.sun.source.tree.NewClassTree;
import com.sun.source.tree.Tree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreePath;
import com.sun.source.util.TreePathScanner;
import com.sun.source.util.Trees;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import javax.lang.model.element.ElementKind;
import javax.lang.model.element.TypeElement;
import javax.lang.model.type.DeclaredType;
import javax.lang.model.type.TypeMirror;
import javax.lang.model.util.ElementFilter;
import javax.tools.JavaCompiler;
import javax.tools.StandardJavaFileManager;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * No message for people may contain Java's generated text of a record or an {@code Optional}, such
 * as {@code Optional[Shipping[...]]}. The compiler finds each value that is formatted or
 * concatenated. Logs and checks for our own bugs may show such values.
 */
@Tag("system")
class MessagesIT {
  private static final Set<String> FOR_DEVELOPERS =
      Set.of("IllegalStateException", "AssertionError");

  private final List<String> found = new ArrayList<>();
  private Trees trees;

  @Test
  void noMessageContainsTheGeneratedTextOfAnObject() throws IOException {
    JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
    try (StandardJavaFileManager files =
        compiler.getStandardFileManager(null, null, StandardCharsets.UTF_8)) {
      List<Path> sources =
          Codebase.sources("main").keySet().stream().map(Codebase.root()::resolve).toList();
      String classes =
          System.getProperty("surefire.test.class.path", System.getProperty("java.class.path"));
      List<String> options = List.of("-proc:none", "-cp", classes);
      JavacTask task =
          (JavacTask)
              compiler.getTask(
                  null, files, _ -> {}, options, null, files.getJavaFileObjectsFromPaths(sources));
      trees = Trees.instance(task);
      Iterable<? extends CompilationUnitTree> units = task.parse();
      task.analyze();
      for (CompilationUnitTree unit : units) new MessageScanner().scan(unit, null);
    }

    assertThat(String.join("\n", found)).isEmpty();
  }

  private final class MessageScanner extends TreePathScanner<Void, Void> {
    @Override
    public Void visitNewClass(NewClassTree tree, Void nothing) {
      // Outside the servers and the formats, a wrong argument may be the user's.
      String type = tree.getIdentifier().toString();
      boolean isInternal =
          getCurrentPath()
              .getCompilationUnit()
              .getSourceFile()
              .getName()
              .matches(
                  ".*/(dqlite|role-servers/(?!vm/)[a-z]+|wire-protocol)/src/(?!.*/guestfs/).*");
      return FOR_DEVELOPERS.contains(type) || isInternal && type.equals("IllegalArgumentException")
          ? null
          : super.visitNewClass(tree, nothing);
    }

    @Override
    public Void visitMethodInvocation(MethodInvocationTree tree, Void nothing) {
      String method = tree.getMethodSelect().toString();
      if (method.startsWith("LOG.")) return null;
      if (method.endsWith(".formatted") || method.matches("String\\.(format|valueOf)"))
        tree.getArguments().forEach(this::check);
      return super.visitMethodInvocation(tree, nothing);
    }

    @Override
    public Void visitBinary(BinaryTree tree, Void nothing) {
      if (tree.getKind() == Tree.Kind.PLUS)
        List.of(tree.getLeftOperand(), tree.getRightOperand()).forEach(this::check);
      return super.visitBinary(tree, nothing);
    }

    private void check(ExpressionTree value) {
      if (!isGenerated(trees.getTypeMirror(new TreePath(getCurrentPath(), value)))) return;
      CompilationUnitTree unit = getCurrentPath().getCompilationUnit();
      long line =
          unit.getLineMap().getLineNumber(trees.getSourcePositions().getStartPosition(unit, value));
      found.add(
          "%s:%d: %s"
              .formatted(Path.of(unit.getSourceFile().getName()).getFileName(), line, value));
    }

    private boolean isGenerated(TypeMirror type) {
      if (!(type instanceof DeclaredType declared)
          || !(declared.asElement() instanceof TypeElement element)) return false;
      String name = element.getQualifiedName().toString();
      if (name.startsWith("java.util.Optional")) return true;
      if (name.startsWith("java.util."))
        return declared.getTypeArguments().stream().anyMatch(this::isGenerated);
      if (element.getKind() != ElementKind.RECORD)
        return element.getPermittedSubclasses().stream().anyMatch(this::isGenerated);
      return ElementFilter.methodsIn(element.getEnclosedElements()).stream()
          .noneMatch(method ->
              method.getSimpleName().contentEquals("toString") && trees.getTree(method) != null);
    }
  }
}
