//! The tree against another implementation of RFC 6962, the crate `ct-merkle`: both have the same
//! roots, and each verifies what the other proves.

use ct_merkle::mem_backed_tree::MemoryBackedTree;
use ct_merkle::{ConsistencyProof, InclusionProof, RootHash};
use proptest::prelude::*;
use sha2::Sha256;
use tlog::{
    Hash, consistency_proof, inclusion_proof, leaf_hash, root_at, verify_consistency,
    verify_inclusion,
};

use crate::reference::{Computed, leaf_hashes};

type Theirs = MemoryBackedTree<Sha256, [u8; 8]>;

/// Their tree over the leaves of [`leaf_hashes`].
fn theirs(size: u64) -> Theirs {
    let mut tree = Theirs::new();
    (0..size).for_each(|number| tree.push(number.to_le_bytes()));
    tree
}

fn root_of(tree: &Theirs) -> Hash {
    (*tree.root().as_bytes()).into()
}

fn index(number: u64) -> usize {
    usize::try_from(number).unwrap()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(96))]

    #[test]
    fn each_verifies_that_a_leaf_is_there_as_the_other_proves_it(
        size in 1..700_u64,
        leaf in 0..700_u64,
        claimed in 0..700_u64,
    ) {
        let (leaf, claimed) = (leaf % size, claimed % size);
        let (tree, leaves) = (theirs(size), leaf_hashes(size));
        let nodes = Computed(&leaves);
        let root = root_at(size, &nodes).unwrap();
        prop_assert_eq!(root_of(&tree), root);

        let proof = tree.prove_inclusion(index(leaf));
        let (hashes, rest) = proof.as_bytes().as_chunks::<32>();
        prop_assert!(rest.is_empty());
        prop_assert!(verify_inclusion(&leaves[index(leaf)], leaf, size, hashes, &root));

        let ours = inclusion_proof(leaf, size, &nodes).unwrap();
        prop_assert_eq!(&ours, hashes);
        // Both refuse a proof for another position than it was made for.
        let known = RootHash::<Sha256>::new(root.into(), size);
        let proof = InclusionProof::try_from_bytes(ours.concat()).unwrap();
        for place in [leaf, claimed] {
            let taken = known.verify_inclusion(&leaf.to_le_bytes(), place, &proof).is_ok();
            prop_assert_eq!(taken, place == leaf);
            let hash = leaf_hash(&leaf.to_le_bytes());
            prop_assert_eq!(verify_inclusion(&hash, place, size, &ours, &root), taken);
        }
    }

    #[test]
    fn each_verifies_that_a_tree_continues_as_the_other_proves_it(
        new in 1..700_u64,
        old in 0..700_u64,
        claimed in 0..700_u64,
    ) {
        let (old, claimed) = (old % new + 1, claimed % new + 1);
        let (tree, leaves) = (theirs(new), leaf_hashes(new));
        let nodes = Computed(&leaves);
        let root = |size| root_at(size, &nodes).unwrap();
        prop_assert_eq!(root_of(&theirs(old)), root(old));

        let proof = tree.prove_consistency(index(new - old));
        let (hashes, rest) = proof.as_bytes().as_chunks::<32>();
        prop_assert!(rest.is_empty());
        prop_assert!(verify_consistency(old, &root(old), new, &root(new), hashes));

        let ours = consistency_proof(old, new, &nodes).unwrap();
        prop_assert_eq!(&ours, hashes);
        let known = |size| RootHash::<Sha256>::new(root(size).into(), size);
        let proof = ConsistencyProof::try_from_bytes(ours.concat()).unwrap();
        for size in [old, claimed] {
            let taken = known(new).verify_consistency(&known(size), &proof).is_ok();
            prop_assert_eq!(taken, size == old);
            let found = verify_consistency(size, &root(size), new, &root(new), &ours);
            prop_assert_eq!(found, taken);
        }
    }
}
