package group

// shareSoft is the part of groupSoft that only share groups use.
type shareSoft struct {
	ledgerFor inputs // what the ledger was last compared with
}
