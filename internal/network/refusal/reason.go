package refusal

// Reason says why a client was refused. Its values are labels of metrics, and must not change.
type Reason string

// The reasons. [Reasons] explains them.
const (
	InvalidRecord  Reason = "invalid_record"
	TooLarge       Reason = "too_large"
	Schema         Reason = "schema"
	ReadOnlyCopy   Reason = "read_only_copy"
	Denied         Reason = "denied"
	UnknownTopic   Reason = "unknown_topic"
	TooFewReplicas Reason = "too_few_replicas"
	Storage        Reason = "storage"
	Unavailable    Reason = "unavailable"
	Fenced         Reason = "fenced"
	Transaction    Reason = "transaction"
	Sequence       Reason = "sequence"
	OldClient      Reason = "old_client"
	LoginFailed    Reason = "login_failed"
	Connection     Reason = "connection"
)

// Description explains a reason to people.
type Description struct {
	Reason          Reason
	Summary, Advice string
}

// Reasons describes all reasons.
func Reasons() []Description {
	return []Description{
		{InvalidRecord, "Records were refused because they are invalid.",
			"Correct the producer. A compacted topic needs keys, and timestamps must be within the topic's limits."},
		{TooLarge, "Records were refused because they are too large.",
			"Send smaller records or batches, or raise the limit: usually max.message.bytes of the topic."},
		{Schema, "Records were refused by schema validation.",
			"Give the producer a serializer that uses the schema registry, and register the schema under the topic's subject."},
		{ReadOnlyCopy, "Records were refused because their topic is a read-only copy in a mirror, or is being restored.",
			"Write to the source, or open the topic with gregor mirror promote or failover. For a restore, run gregor backup restore again."},
		{Denied, "Requests were denied by the ACLs.",
			"If the user should have the permission, add it with gregor acls."},
		{UnknownTopic, "Clients asked for topics or partitions that do not exist.",
			"Create the topic, or correct its name in the client. A client may also just be checking whether the topic exists."},
		{TooFewReplicas, "Records were refused because too few replicas are in sync.",
			"Start the brokers that are down. Producers try again until their delivery.timeout.ms ends."},
		{Storage, "Records were refused because a broker could not store them.",
			"Check the broker's disks and its log."},
		{Unavailable, "Records were refused because a broker could not take them at that moment.",
			"This is normal while a leader changes. With acks=0 such records are lost; with acks=1 or all, producers try again."},
		{Fenced, "Producers were fenced.",
			"This is normal when an application takes over from another. If it goes on, give each producer its own transactional.id, " +
				"and end transactions within transaction.timeout.ms."},
		{Transaction, "Transactions were refused.",
			"Abort the transaction, or start the producer again. Its transaction.timeout.ms must not exceed transaction.max.timeout.ms."},
		{Sequence, "Records were refused because earlier records of their producer are missing.",
			"This is normal after another error, and producers try again. If it goes on, start the producer again."},
		{OldClient, "Clients were refused because they use old request versions.",
			"Upgrade their libraries, or set old.clients.enable=true."},
		{LoginFailed, "Logins failed.",
			"Check the client's user, password or certificate, and its sasl.mechanism."},
		{Connection, "Connections were closed or refused.",
			"Check the client's port and security.protocol, and the limits of connections."},
	}
}

// Describe explains the reason, which may come from a newer broker.
func (r Reason) Describe() Description {
	for _, d := range Reasons() {
		if d.Reason == r {
			return d
		}
	}
	return Description{r, "Clients were refused for a reason that this program does not know.", "Use the program of the broker's version."}
}

// IsFinal reports whether the same records would be refused again, so that no retry helps.
func (r Reason) IsFinal() bool {
	return r == InvalidRecord || r == TooLarge || r == Schema || r == ReadOnlyCopy
}

// NeedsNoLogin reports whether anybody who can reach a listener can cause such a refusal. The user
// of such a refusal may be only a claim.
func (r Reason) NeedsNoLogin() bool { return r == LoginFailed || r == Connection }
