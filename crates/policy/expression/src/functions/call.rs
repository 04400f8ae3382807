//! The evaluated arguments of one call.

use std::ops::Index;

use crate::operand::Operand;

pub(crate) struct Call<'c, 'a> {
    /// The source of the whole call.
    pub(crate) quote: &'c str,
    /// The receiver of a method comes first. The compiler has checked the count.
    pub(crate) arguments: &'c [Operand<'a>],
}

impl<'a> Call<'_, 'a> {
    /// An argument that may be left out.
    pub(crate) fn get(&self, position: usize) -> Option<&Operand<'a>> {
        self.arguments.get(position)
    }
}

impl<'a> Index<usize> for Call<'_, 'a> {
    type Output = Operand<'a>;

    fn index(&self, position: usize) -> &Operand<'a> {
        &self.arguments[position]
    }
}
