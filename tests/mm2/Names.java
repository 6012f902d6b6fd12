// Writes what MirrorMaker 2 makes of settings, for the test in tests/program/import.rs:
//   javac -cp "$STRAIT_KAFKA_LIBS/libs-4.3.1/*" -d /tmp/names tests/mm2/Names.java
//   java -cp "/tmp/names:$STRAIT_KAFKA_LIBS/libs-4.3.1/*" org.apache.kafka.connect.mirror.Names > tests/mm2/names-4.3.1.tsv
// A line for each file: its settings, remote names of the topics that are copied (or `fails`), names of internal topics,
// and the groups that are translated.
package org.apache.kafka.connect.mirror;

import java.io.StringReader;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.common.utils.Utils;

public final class Names {
    private static final String CLUSTERS =
            "clusters = a, b\na.bootstrap.servers = 127.0.0.1:1\nb.bootstrap.servers = 127.0.0.1:2\na->b.enabled = true\n";
    private static final List<String> TOPICS =
            List.of("orders", "Orders", "payments", "Payments", "stock.eu", "abc-events", "heartbeats", "b.orders");
    private static final List<String> GROUPS = List.of("billing", "Billing", "shop", "Shop", "connect-sink");
    private static final String IDENTITY = "replication.policy.class = org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n";
    private static final List<String> FILES = List.of(
            "",
            "source.cluster.alias =\ntarget.cluster.alias =\nreplication.policy.separator =",
            "source.cluster.alias =",
            "source.cluster.alias = lab",
            "a->b.source.cluster.alias = lab",
            "a.alias = lab",
            "source.cluster.alias = top\na.alias = cluster\na->b.source.cluster.alias = flow",
            "target.cluster.alias = west",
            "replication.policy.separator = _",
            "replication.policy.separator = _\nreplication.policy.internal.topic.separator.enabled = false",
            "replication.policy.internal.topic.separator.enabled = false",
            IDENTITY,
            IDENTITY + "source.cluster.alias = lab",
            IDENTITY + "replication.policy.separator =",
            "topics = (?i)orders.*, payments\ngroups = (?i)billing, shop",
            "topics = (?i)orders.*, (?-i)payments",
            "topics = (?i:orders).*, payments",
            "topics.exclude = (?i)orders.*, payments\ngroups.exclude = (?i)billing, shop",
            "topics = ((?i)orders), payments, (?i)STOCK.*, ABC.*",
            "topics = (orders,payments)\ngroups = (billing,shop)",
            "topics = [a,b].*-events",
            "topics = \\\\Qorders\\\\E, payments",
            "topics = [a-z]{2,8}-events",
            "topics = ${TOPICS}",
            "topics =\ngroups =",
            "topics = orders\ntopics = payments");

    private Names() {}

    public static void main(String[] arguments) throws Exception {
        for (String file : FILES) {
            Properties properties = new Properties();
            properties.load(new StringReader(CLUSTERS + file));
            String answer;
            try {
                answer = answer(new MirrorMakerConfig(Utils.propsToStringMap(properties)));
            } catch (RuntimeException error) {
                answer = "fails\t\t";
            }
            System.out.println(file.strip().replace("\n", "\\n") + "\t" + answer);
        }
    }

    private static String answer(MirrorMakerConfig file) {
        Map<String, String> given = file.connectorBaseConfig(new SourceAndTarget("a", "b"), MirrorSourceConnector.class);
        MirrorSourceConfig config = new MirrorSourceConfig(given);
        ReplicationPolicy policy = config.replicationPolicy();
        String source = config.sourceClusterAlias();
        MirrorSourceConnector connector = new MirrorSourceConnector(
                new SourceAndTarget(source, config.targetClusterAlias()), policy, config.topicFilter(), config.configPropertyFilter());
        GroupFilter groups = new MirrorCheckpointConfig(given).groupFilter();
        Stream<String> topics = TOPICS.stream().filter(connector::shouldReplicateTopic).map(topic -> policy.formatRemoteTopic(source, topic));
        return String.join("\t",
                topics.collect(Collectors.joining(" ")),
                config.offsetSyncsTopic() + " " + config.checkpointsTopic(),
                GROUPS.stream().filter(groups::shouldReplicateGroup).collect(Collectors.joining(" ")));
    }
}
