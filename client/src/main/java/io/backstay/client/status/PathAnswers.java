package io.backstay.client.status;

import io.backstay.diagnosis.Evidence;
import io.backstay.wire.Command;
import io.backstay.wire.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Asks the storage servers to inspect the paths of volumes that have problems. Each server gets one
 * call, no matter how many of its volumes are affected (rule G9).
 */
final class PathAnswers implements Evidence.Question {
  private record Asked(String server, Command command) {}

  private final Map<Asked, Reply> answers = new ConcurrentHashMap<>();

  /** The calls to make in parallel; none if all volumes are healthy. */
  List<Runnable> questions(List<Evidence> volumes, Evidence.Question servers) {
    Map<String, List<Command>> byStorage = new TreeMap<>();
    for (Evidence volume : volumes)
      for (Command question : volume.questions())
        byStorage.computeIfAbsent(volume.record().storage(), _ -> new ArrayList<>()).add(question);
    return byStorage.entrySet().stream()
        .<Runnable>map(value -> () -> call(servers, value.getKey(), value.getValue()))
        .toList();
  }

  private void call(Evidence.Question servers, String storage, List<Command> questions) {
    List<Reply> replies =
        servers
            .ask(storage, new Command.AskAboutPaths(questions), Reply.Answers.class)
            .map(Reply.Answers::replies)
            .orElse(List.of());
    if (replies.size() != questions.size()) return;
    for (int i = 0; i < replies.size(); i++)
      answers.put(new Asked(storage, questions.get(i)), replies.get(i));
  }

  /** Looks up the response; empty if the storage did not respond in time. */
  @Override
  public <T extends Reply> Optional<T> ask(String server, Command command, Class<T> expected) {
    return Optional.ofNullable(answers.get(new Asked(server, command)))
        .filter(expected::isInstance)
        .map(expected::cast);
  }
}
