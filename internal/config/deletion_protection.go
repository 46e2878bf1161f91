package config

import (
	"fmt"

	"gregor/internal/words"
)

// DeletionProtectionKey is the topic setting that refuses whatever would remove the topic's records before their time.
const DeletionProtectionKey = "deletion.protection"

// IsProtected reports whether the overrides of a topic turn [DeletionProtectionKey] on.
func IsProtected(overrides map[string]string) bool { return isTrue(overrides[DeletionProtectionKey]) }

// ProtectionRefusal says that a topic is protected, and how to lift that. reason continues the first sentence.
func ProtectionRefusal(topic, reason string) string {
	lift := words.Command("kafka-configs", "--bootstrap-server", "HOST:PORT", "--alter", "--topic", topic, "--add-config", DeletionProtectionKey+"=false")
	return fmt.Sprintf("Topic %s has %s=true, %s. To lift the protection, run: %s", topic, DeletionProtectionKey, reason, lift)
}

// DeleteRecordsRefusal is the [ProtectionRefusal] for DeleteRecords. That response has no field for a text, so the tool and the console add it.
func DeleteRecordsRefusal(topic string) string {
	return ProtectionRefusal(topic, "so its records cannot be deleted")
}
