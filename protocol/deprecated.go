package protocol

// Names of earlier versions.

// Canvass is PreVote.
//
// Deprecated: use PreVote.
type Canvass = PreVote

// Support is PreVoteResponse.
//
// Deprecated: use PreVoteResponse.
type Support = PreVoteResponse

// Refuse is Nack.
//
// Deprecated: use Nack.
type Refuse = Nack

// Yield is TransferLeadership.
//
// Deprecated: use TransferLeadership.
type Yield = TransferLeadership

// Stranger is StoreMismatch.
//
// Deprecated: use StoreMismatch.
type Stranger = StoreMismatch

// Message types under their earlier names.
//
// Deprecated: use the types named after the messages.
const (
	TypeCanvass  = TypePreVote
	TypeSupport  = TypePreVoteResponse
	TypeRefuse   = TypeNack
	TypeYield    = TypeTransferLeadership
	TypeStranger = TypeStoreMismatch
)

// Mark is CommitMark.
//
// Deprecated: use CommitMark.
type Mark = CommitMark

// Pin is StoreBinding.
//
// Deprecated: use StoreBinding.
type Pin = StoreBinding

// Pins is StoreBindings.
//
// Deprecated: use StoreBindings.
type Pins = StoreBindings

// PinState is BindingState.
//
// Deprecated: use BindingState.
type PinState = BindingState

// Pinned is StoreBound.
//
// Deprecated: use StoreBound.
type Pinned = StoreBound

// Constants of store bindings under their earlier names.
//
// Deprecated: use the constants named after bindings.
const (
	PinKnown       = BindingKnown
	PinNew         = BindingNew
	PinContradicts = BindingContradicts
	PinSize        = BindingSize
	RecordPinned   = RecordStoreBound
)

// NewPins is NewStoreBindings.
//
// Deprecated: use NewStoreBindings.
func NewPins(restored []StoreBinding) *StoreBindings { return NewStoreBindings(restored) }
