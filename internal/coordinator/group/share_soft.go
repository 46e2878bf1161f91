package group

// shareSoft is the part of groupSoft that only share groups use.
type shareSoft struct {
	ledgerFor inputs // for these the ledger had nothing to do
	checkMs   int64  // when to check next that the initialized partitions have their state
}
