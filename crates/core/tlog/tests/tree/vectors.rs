//! The eight-leaf tree that implementations of RFC 6962 have always been checked with.

use tlog::{
    EMPTY_ROOT, Edge, Hash, consistency_proof, inclusion_proof, leaf_hash, root_at,
    verify_consistency, verify_inclusion,
};

use crate::reference::Computed;

const LEAVES: [&str; 8] = [
    "",
    "00",
    "10",
    "2021",
    "3031",
    "40414243",
    "5051525354555657",
    "606162636465666768696a6b6c6d6e6f",
];

const ROOTS: [&str; 9] = [
    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
    "6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d",
    "fac54203e7cc696cf0dfcb42c92a1d9dbaf70ad9e621f4bd8d98662f00e3c125",
    "aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77",
    "d37ee418976dd95753c1c73862b9398fa2a2cf9b4ff0fdfe8b30cd95209614b7",
    "4e3bbb1f7b478dcfe71fb631631519a3bca12c9aefca1612bfce4c13a86264d4",
    "76e67dadbcdf1e10e1b74ddc608abd2f98dfb16fbce75277b5232a127f2087ef",
    "ddb89be403809e325750d3d263cd78929c2942b7942a34b77e122c9594a74c8c",
    "5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328",
];

// Nodes that published proofs are made of, by the leaves that they cover; others are roots.
const LEAF_1: &str = "96a296d224f285c67bee93c30f8a309157f0daa35dc5b87e410b78630a09cfc7";
const LEAVES_2_TO_3: &str = "5f083f0a1a33ca076a95279832580db3e0ef4584bdff1f54c8a360f50de3031e";
const LEAF_4: &str = "bc1a0643b12e4d2d7c77918f44e0f4f79a838b6cf9ec5b5c283e1f4d88599e6b";
const LEAVES_4_TO_5: &str = "0ebc5d3437fbe2db158b9f126a1d118e308181031d0a949f8dededebc558ef6a";
const LEAVES_6_TO_7: &str = "ca854ea128ed050b41b35ffc1b87b8eb2bde461e9e3b5596ece6b9d5975a0ae0";
const LEAVES_4_TO_7: &str = "6b47aaf29ee3c2af9af889bc1fb9254dabd31177f16232dd6aab035ca39bf6e4";

fn bytes(hex: &str) -> Vec<u8> {
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
}

fn hash(hex: &str) -> Hash {
    bytes(hex).try_into().unwrap()
}

fn leaf_hashes() -> Vec<Hash> {
    LEAVES.iter().map(|leaf| leaf_hash(&bytes(leaf))).collect()
}

#[test]
fn roots_of_all_sizes() {
    let leaves = leaf_hashes();
    let mut edge = Edge::new();
    for (size, expected) in (0..).zip(ROOTS) {
        assert_eq!(edge.size(), size);
        assert_eq!(edge.root(), hash(expected), "appended, size {size}");
        assert_eq!(root_at(size, &Computed(&leaves)), Ok(hash(expected)), "read, size {size}");
        if let Some(leaf) = leaves.get(usize::try_from(size).unwrap()) {
            edge.append(*leaf, &mut |_, _| {});
        }
    }
    assert_eq!(EMPTY_ROOT, hash(ROOTS[0]));
}

fn root(size: u64) -> Hash {
    hash(ROOTS[usize::try_from(size).unwrap()])
}

#[test]
#[rustfmt::skip]
fn published_inclusion_proofs() {
    let leaves = leaf_hashes();
    let nodes = Computed(&leaves);
    let cases: [(u64, u64, &[&str]); 7] = [
        // leaf, size, from the leaf upwards
        (0, 1, &[]),
        (0, 2, &[LEAF_1]),
        (1, 2, &[ROOTS[1]]),
        (2, 3, &[ROOTS[2]]),
        (1, 5, &[ROOTS[1], LEAVES_2_TO_3, LEAF_4]),
        (0, 8, &[LEAF_1, LEAVES_2_TO_3, LEAVES_4_TO_7]),
        (5, 8, &[LEAF_4, LEAVES_6_TO_7, ROOTS[4]]),
    ];
    for (leaf, size, expected) in cases {
        let expected: Vec<Hash> = expected.iter().map(|hex| hash(hex)).collect();
        assert_eq!(inclusion_proof(leaf, size, &nodes).unwrap(), expected, "{leaf} of {size}");
        let hash = leaves[usize::try_from(leaf).unwrap()];
        assert!(verify_inclusion(&hash, leaf, size, &expected, &root(size)), "{leaf} of {size}");
    }
}

#[test]
#[rustfmt::skip]
fn published_consistency_proofs() {
    let leaves = leaf_hashes();
    let nodes = Computed(&leaves);
    let cases: [(u64, u64, &[&str]); 4] = [
        (1, 1, &[]),
        // The tree of one leaf is that leaf.
        (1, 8, &[LEAF_1, LEAVES_2_TO_3, LEAVES_4_TO_7]),
        (2, 5, &[LEAVES_2_TO_3, LEAF_4]),
        (6, 8, &[LEAVES_4_TO_5, LEAVES_6_TO_7, ROOTS[4]]),
    ];
    for (old, new, expected) in cases {
        let expected: Vec<Hash> = expected.iter().map(|hex| hash(hex)).collect();
        assert_eq!(consistency_proof(old, new, &nodes).unwrap(), expected, "{old} to {new}");
        assert!(verify_consistency(old, &root(old), new, &root(new), &expected), "{old} to {new}");
    }
}
