// Package trash implements `gregor trash`, which lists, restores and permanently removes deleted
// topics. A deleted topic stays in the trash for deleted.topic.retention.ms.
package trash
