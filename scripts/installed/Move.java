// Copies from Kafka to Quorate what MirrorMaker 2 leaves behind, and tells when its copy is complete. See docs/kafka/moving.md.
//
// It runs from source with the jars of Kafka 4.2, and only reads the old cluster. After a crash, repeat the step.

import com.fasterxml.jackson.databind.ObjectMapper;
import java.net.URLEncoder;
import java.nio.ByteBuffer;
import java.nio.file.*;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.Predicate;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.metadata.*;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.record.FileRecords;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.mirror.*;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.storage.internals.log.LogConfig;

public class Move {
  static final ObjectMapper JSON = new ObjectMapper();
  static final String MIRROR_OFFSETS = "mm2-offsets.old.internal", MIN_IN_SYNC = "min.insync.replicas";
  /** A topic's own values could restamp or refuse old records, or batches that MirrorMaker has compressed differently. */
  static final Map<String, String> WHILE_COPYING = Map.of("message.timestamp.type", "CreateTime", "max.message.bytes", "" + Integer.MAX_VALUE,
      "message.timestamp.before.max.ms", "" + Long.MAX_VALUE, "message.timestamp.after.max.ms", "" + Long.MAX_VALUE);

  final Map<String, Object> file;
  final Admin source, target;
  final DefaultTopicFilter topicFilter = new DefaultTopicFilter();
  final DefaultGroupFilter groupFilter = new DefaultGroupFilter();
  int status;

  Move(String path) throws Exception {
    file = Utils.propsToMap(Utils.loadProps(path));
    file.putAll(Utils.entriesWithPrefix(file, "old->new."));
    topicFilter.configure(file);
    groupFilter.configure(file);
    source = Admin.create(Utils.entriesWithPrefix(file, "old."));
    target = Admin.create(Utils.entriesWithPrefix(file, "new."));
  }

  /** Names of groups and principals can hold characters that a terminal would obey. */
  static void print(String line) {
    System.out.println(line.replaceAll("\\p{C}", "?"));
  }

  void fail(Object what, String reason) {
    print("not copied: " + what + ": " + reason);
    status = 1;
  }

  void check(Object what, Future<?> result) throws InterruptedException {
    try {
      result.get();
    } catch (ExecutionException failure) {
      if (!(failure.getCause() instanceof TopicExistsException))
        fail(what, failure.getCause().getMessage());
    }
  }

  // ---- users ----

  /** No request returns SCRAM keys, so replay the newest snapshot and the segments of the metadata log. */
  static void exportUsers(Path log, Path directory) throws Exception {
    var paths = Files.list(log).sorted().toList();
    var snapshot = paths.stream().filter(path -> path.toString().endsWith(".checkpoint")).reduce((older, newer) -> newer);
    var users = new TreeMap<String, Map<String, String>>();
    for (var path : Stream.concat(snapshot.stream(), paths.stream().filter(one -> one.toString().endsWith(".log"))).toList()) {
      for (var batch : FileRecords.open(path.toFile(), false).batches()) {
        if (!batch.isControlBatch())
          batch.forEach(record -> replay(MetadataRecordSerde.INSTANCE.read(new ByteBufferAccessor(record.value()), record.valueSize()).message(), users));
      }
    }
    users.values().removeIf(Map::isEmpty);
    Files.createDirectory(directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    for (var user : users.entrySet())
      JSON.writeValue(directory.resolve(URLEncoder.encode(user.getKey(), "UTF-8").replace("%40", "@").replaceAll("^\\.", "%2E")).toFile(), user.getValue());
    print("SCRAM users: " + users.size());
  }

  static void replay(Object record, Map<String, Map<String, String>> users) {
    if (record instanceof UserScramCredentialRecord set) {
      var bytes = ByteBuffer.allocate(2 + 2 * set.storedKey().length + set.salt().length);
      bytes.putShort((short) set.iterations()).put(set.storedKey()).put(set.serverKey()).put(set.salt());
      users.computeIfAbsent(set.name(), name -> new TreeMap<>())
          .put("scram_sha_" + 256 * set.mechanism(), "=" + Base64.getUrlEncoder().withoutPadding().encodeToString(bytes.array()));
    } else if (record instanceof RemoveUserScramCredentialRecord removal && users.containsKey(removal.name())) {
      users.get(removal.name()).remove("scram_sha_" + 256 * removal.mechanism());
    }
  }

  void copyAcls() throws Exception {
    var acls = source.describeAcls(AclBindingFilter.ANY).values().get();
    var denied = acls.stream().map(AclBinding::entry).filter(entry -> entry.permissionType() == AclPermissionType.DENY).map(AccessControlEntry::principal).toList();
    for (var own : acls.stream().collect(Collectors.groupingBy(acl -> acl.entry().principal())).entrySet()) {
      if (denied.contains(own.getKey()) || denied.contains("User:*")) {
        fail("all ACLs of " + own.getKey(), "a denial applies, and without it they would allow too much");
        continue;
      }
      for (var result : target.createAcls(own.getValue()).values().values())
        check("an ACL of " + own.getKey(), result);
    }
  }

  // ---- topics ----

  Map<String, TopicDescription> topics() throws Exception {
    var names = source.listTopics().names().get().stream().filter(topicFilter::shouldReplicateTopic);
    return source.describeTopics(names.filter(Predicate.not(new IdentityReplicationPolicy()::isInternalTopic)).toList()).allTopicNames().get();
  }

  /** Returns the topic's own settings, and those inherited ones that affect records. Quorate's defaults for retention and size differ. */
  Map<String, String> settingsOf(String topic) throws Exception {
    var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
    return source.describeConfigs(List.of(resource)).all().get().get(resource).entries().stream()
        .filter(entry -> LogConfig.configNames().contains(entry.name()) && !entry.name().contains("throttled"))
        .filter(entry -> entry.source() == ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG || entry.name().matches("retention.*|max.message.bytes")
                         || !entry.isDefault() && entry.name().matches("cleanup.*|delete.*|.*compaction.*|message.*"))
        .collect(Collectors.toMap(ConfigEntry::name, ConfigEntry::value));
  }

  boolean hasRecords(String topic) throws Exception {
    var partitions = partitionsOf(target.describeTopics(List.of(topic)).allTopicNames().get());
    return offsets(target, partitions, OffsetSpec.latest()).values().stream().anyMatch(end -> end > 0);
  }

  void createTopics() throws Exception {
    var replicas = Optional.ofNullable((String) file.get("replication.factor")).map(text -> Short.valueOf(text.trim()));
    var topics = topics();
    source.listTopics().names().get().stream().filter(name -> !topics.containsKey(name)).forEach(name -> print("MirrorMaker excludes the topic " + name));
    var existing = target.listTopics().names().get();
    var copying = copied().keySet().stream().map(TopicPartition::topic).collect(Collectors.toSet());
    for (var topic : topics.values()) {
      if (existing.contains(topic.name()) && !copying.contains(topic.name()) && hasRecords(topic.name())) {
        fail("topic " + topic.name(), "Quorate has other records under this name; delete that log, or leave the topic out of 'topics'");
        continue;
      }
      var settings = settingsOf(topic.name());
      settings.putAll(WHILE_COPYING);
      var minInSync = settings.remove(MIN_IN_SYNC); // its refusal must not hold back the topic
      check("topic " + topic.name(), target.createTopics(List.of(new NewTopic(topic.name(), Optional.of(topic.partitions().size()), replicas).configs(settings))).all());
      if (minInSync != null)
        alter(topic.name(), Map.of(MIN_IN_SYNC, minInSync));
    }
  }

  /** A null value deletes its setting. */
  void alter(String topic, Map<String, String> settings) throws Exception {
    var edits = new ArrayList<AlterConfigOp>();
    settings.forEach((name, value) -> edits.add(new AlterConfigOp(new ConfigEntry(name, value), value != null ? AlterConfigOp.OpType.SET : AlterConfigOp.OpType.DELETE)));
    check(settings.keySet() + " of " + topic, target.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.TOPIC, topic), edits)).all());
  }

  // ---- the switch ----

  List<String> groups() throws Exception {
    return source.listGroups().all().get().stream().filter(group -> !group.type().equals(Optional.of(GroupType.SHARE)))
        .map(GroupListing::groupId).filter(groupFilter::shouldReplicateGroup).toList();
  }

  static Map<TopicPartition, OffsetAndMetadata> committed(Admin cluster, String group) throws Exception {
    var offsets = new HashMap<>(cluster.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get());
    offsets.values().removeIf(Objects::isNull);
    return offsets;
  }

  static Map<TopicPartition, Long> offsets(Admin cluster, Collection<TopicPartition> partitions, OffsetSpec which) throws Exception {
    var found = cluster.listOffsets(partitions.stream().collect(Collectors.toMap(one -> one, one -> which))).all().get();
    return partitions.stream().collect(Collectors.toMap(one -> one, one -> found.get(one).offset()));
  }

  static List<TopicPartition> partitionsOf(Map<String, TopicDescription> topics) {
    return topics.values().stream().flatMap(topic -> topic.partitions().stream().map(one -> new TopicPartition(topic.name(), one.partition()))).toList();
  }

  Consumer<String, String> consumer(String cluster, List<TopicPartition> partitions) {
    var settings = Utils.entriesWithPrefix(file, cluster + ".");
    settings.putAll(Map.of("isolation.level", "read_committed", "auto.offset.reset", "earliest"));
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.assign(partitions);
    return consumer;
  }

  /** Returns the old offset after the last record that Quorate has acknowledged to MirrorMaker, by partition. */
  Map<TopicPartition, Long> copied() throws Exception {
    if (!target.listTopics().names().get().contains(MIRROR_OFFSETS))
      return Map.of();
    var partitions = partitionsOf(target.describeTopics(List.of(MIRROR_OFFSETS)).allTopicNames().get());
    var copied = new HashMap<TopicPartition, Long>();
    try (var consumer = consumer("new", partitions)) {
      for (var ends = consumer.endOffsets(partitions); partitions.stream().anyMatch(one -> consumer.position(one) < ends.get(one));) {
        for (var record : consumer.poll(Duration.ofMillis(200))) {
          var key = JSON.readTree(record.key());
          if (key.get(0).asText().equals("MirrorSourceConnector") && record.value() != null)
            copied.put(new TopicPartition(key.at("/1/topic").asText(), key.at("/1/partition").asInt()), JSON.readTree(record.value()).get("offset").asLong() + 1);
        }
      }
    }
    return copied;
  }

  /** Returns something that MirrorMaker has yet to copy, or null. Only reading shows whether the last offsets hold records or markers. */
  String findMissing() throws Exception {
    var partitions = partitionsOf(topics());
    var copied = copied();
    var oldEnds = offsets(source, partitions, OffsetSpec.latest());
    try (var consumer = consumer("old", partitions)) {
      var stableEnds = consumer.endOffsets(partitions);
      for (var partition : partitions) {
        if (stableEnds.get(partition) < oldEnds.get(partition))
          return "an open transaction in " + partition;
        consumer.seek(partition, copied.getOrDefault(partition, 0L));
        if (consumer.position(partition) > stableEnds.get(partition))
          return partition + ", which is shorter than its copy: was the topic created again?";
      }
      while (partitions.stream().anyMatch(one -> consumer.position(one) < oldEnds.get(one))) {
        for (var partition : consumer.poll(Duration.ofMillis(200)).partitions())
          return "the records of " + partition + " from offset " + copied.getOrDefault(partition, 0L) + " to " + oldEnds.get(partition);
      }
    }
    var newEnds = offsets(target, partitions, OffsetSpec.latest());
    for (var group : groups()) {
      var translated = committed(target, group);
      for (var old : committed(source, group).entrySet()) {
        var partition = old.getKey();
        boolean isAtEnd = newEnds.containsKey(partition) && old.getValue().offset() >= copied.getOrDefault(partition, Long.MAX_VALUE);
        if (isAtEnd && (!translated.containsKey(partition) || translated.get(partition).offset() < newEnds.get(partition)))
          return "the offset of group " + group + " in " + partition;
      }
    }
    return null;
  }

  void finish() throws Exception {
    var topics = topics();
    var starts = offsets(target, partitionsOf(topics), OffsetSpec.earliest());
    // MirrorMaker translates no offset that lies before its first record. The group would then start at the end.
    for (var group : groups()) {
      var untranslated = committed(source, group);
      untranslated.keySet().retainAll(starts.keySet());
      untranslated.keySet().removeAll(committed(target, group).keySet());
      untranslated.replaceAll((partition, old) -> new OffsetAndMetadata(starts.get(partition), old.metadata()));
      if (!untranslated.isEmpty())
        check("offsets of group " + group, target.alterConsumerGroupOffsets(group, untranslated).all());
    }
    for (var topic : topics.keySet()) {
      var settings = settingsOf(topic);
      var minInSync = settings.remove(MIN_IN_SYNC); // its refusal must not hold back the other settings
      WHILE_COPYING.keySet().forEach(name -> settings.putIfAbsent(name, null));
      alter(topic, settings);
      if (minInSync != null)
        alter(topic, Map.of(MIN_IN_SYNC, minInSync));
    }
    for (var entity : source.describeClientQuotas(ClientQuotaFilter.all()).entities().get().entrySet()) {
      for (var quota : entity.getValue().entrySet()) {
        var change = new ClientQuotaAlteration(entity.getKey(), List.of(new ClientQuotaAlteration.Op(quota.getKey(), quota.getValue())));
        check(quota.getKey() + " of " + entity.getKey().entries(), target.alterClientQuotas(List.of(change)).all());
      }
    }
  }

  int run(String step) throws Exception {
    switch (step) {
      case "acls" -> copyAcls();
      case "topics" -> createTopics();
      case "finish" -> finish();
      default -> {
        for (String missing; (missing = findMissing()) != null; Thread.sleep(2000))
          print("waiting for " + missing);
        print("the copy is complete");
      }
    }
    return status;
  }

  public static void main(String[] words) throws Exception {
    if (words.length == 3 && words[0].equals("users")) {
      exportUsers(Path.of(words[1]), Path.of(words[2]));
    } else if (words.length == 2 && words[0].matches("acls|topics|wait|finish")) {
      System.exit(new Move(words[1]).run(words[0]));
    } else {
      System.err.println("usage: Move.java acls|topics|wait|finish MM2-PROPERTIES\n       Move.java users METADATA-LOG NEW-DIRECTORY");
      System.exit(2);
    }
  }
}
